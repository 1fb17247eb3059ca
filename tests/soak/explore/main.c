/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * explore - model-check the address allocation protocol, with and without each of its rules
 *
 * Usage: explore [--full]
 *
 * With all rules, no state within the bounds may violate safety.  Without any one rule some state
 * must, and the shortest counterexample is printed, as are the histories that no rule prevents.
 * Each check is one line of TAP.  --full uses larger bounds for the check with all rules.
 */
#include <stdio.h>
#include <string.h>

#include "tests/soak/explore/search.h"

#define TO_THE_END 255 /* moves: all states that there are */

struct walk {
	enum rule broken;
	const char *what;
	struct bounds bounds;
	const char *told; /* who hears that two containers have one address */
};

static const struct walk holds[] = {
	{ ALL_RULES,
	  "two of three nodes give shares, one node dies, one is restored from a backup",
	  { .nodes = 3,
	    .sharers = 2,
	    .links = 4,
	    .deaths = 1,
	    .restores = 1,
	    .moves = TO_THE_END } },
	{ ALL_RULES,
	  "two of three nodes give shares, one node loses power, is forgotten, and returns",
	  { .nodes = 3,
	    .sharers = 2,
	    .links = 4,
	    .offs = 1,
	    .forget_off = true,
	    .moves = TO_THE_END } },
	{ ALL_RULES, "four nodes, one dies", { .nodes = 4, .links = 3, .deaths = 1, .moves = 11 } },
	{ ALL_RULES,
	  "three nodes, one dies, one is restored from a backup",
	  { .nodes = 3, .links = 4, .deaths = 1, .restores = 1, .moves = TO_THE_END } },
	{ ALL_RULES,
	  "three nodes, one dies, a daemon crashes, one is restored",
	  { .nodes = 3, .links = 3, .deaths = 1, .crashes = 1, .restores = 1, .moves = 14 } },
	{ ALL_RULES, "four nodes, two die", { .nodes = 4, .links = 3, .deaths = 2, .moves = 10 } },
	{ ALL_RULES,
	  "three nodes, the block is parked, one dies, one is restored",
	  { .nodes = 3, .links = 4, .deaths = 1, .restores = 1, .parks = 1, .moves = 11 } },
	{ ALL_RULES,
	  "three nodes lose power three times, and return or not; one dies, and is forgotten",
	  { .nodes = 3,
	    .links = 3,
	    .deaths = 1,
	    .offs = 3,
	    .abrupt = true,
	    .alone = true,
	    .moves = 12 } },
	{ ALL_RULES,
	  "one of three nodes loses power, is forgotten, and returns",
	  { .nodes = 3, .links = 4, .offs = 1, .forget_off = true, .moves = TO_THE_END } },
	{ ALL_RULES,
	  "three nodes, one dies, one loses power, both are forgotten, and that one returns",
	  { .nodes = 3,
	    .links = 3,
	    .deaths = 1,
	    .offs = 1,
	    .forget_off = true,
	    .moves = TO_THE_END } },
	{ ALL_RULES,
	  "two of three nodes lose power, are forgotten, and return to one that is up",
	  { .nodes = 3, .links = 3, .offs = 2, .forget_off = true, .moves = 10 } },
};

#define BOTH_TOLD                                                                                  \
	"when they meet, all nodes log the frozen addresses, and the one that lost some cuts its " \
	"containers off and names them"
#define FORGOTTEN_TOLD                                                                             \
	"when it meets a member, the forgotten node cuts its containers off and names them"

/* What no rule prevents, as docs/internals/gossip-addresses.md says. */
static const struct walk remains[] = {
	{ ALL_RULES,
	  "a node is restored while all that knew of its later gift are off",
	  { .nodes = 3, .links = 2, .restores = 1, .offs = 2, .moves = 12 },
	  BOTH_TOLD },
	{ ALL_RULES,
	  "a node is restored while all others are off",
	  { .nodes = 2, .links = 3, .restores = 1, .offs = 1, .alone = true, .moves = 10 },
	  BOTH_TOLD },
	{ ALL_RULES,
	  "a node that was forgotten returns while all others are off",
	  { .nodes = 2, .links = 3, .offs = 2, .forget_off = true, .alone = true, .moves = 12 },
	  FORGOTTEN_TOLD },
	{ ALL_RULES,
	  "a node is forgotten, then its heir, and both return",
	  { .nodes = 3, .links = 3, .offs = 2, .forget_off = true, .moves = 12 },
	  FORGOTTEN_TOLD },
	{ ALL_RULES,
	  "a node loses power while it gives addresses, is forgotten, and returns",
	  { .nodes = 3, .links = 3, .offs = 1, .abrupt = true, .forget_off = true, .moves = 12 },
	  BOTH_TOLD },
};

static const struct walk holds_far[] = {
	{ ALL_RULES,
	  "one of four nodes loses power, is forgotten, and returns",
	  { .nodes = 4, .links = 2, .offs = 1, .forget_off = true, .moves = 10 } },
	{ ALL_RULES,
	  "three nodes, one of everything",
	  { .nodes = 3,
	    .links = 4,
	    .deaths = 1,
	    .crashes = 1,
	    .reboots = 1,
	    .restores = 1,
	    .moves = TO_THE_END } },
	{ ALL_RULES,
	  "three nodes, one dies, two restores",
	  { .nodes = 3, .links = 5, .deaths = 1, .restores = 2, .moves = TO_THE_END } },
	{ ALL_RULES, "four nodes, two die", { .nodes = 4, .links = 3, .deaths = 2, .moves = 16 } },
	{ ALL_RULES,
	  "three nodes, the block is parked, one dies, one is restored",
	  { .nodes = 3, .links = 4, .deaths = 1, .restores = 1, .parks = 1, .moves = TO_THE_END } },
};

static const struct walk breaks[] = {
	{ HEIR_BY_HASH,
	  "the heir of a node follows from its id, and inherits at once",
	  { .nodes = 4, .links = 3, .deaths = 1, .moves = 8 } },
	{ HEIR_WHO_SAYS_SO,
	  "who forgets a node is its heir, and inherits at once",
	  { .nodes = 4, .links = 3, .deaths = 1, .moves = 8 } },
	{ NO_WAIT_AFTER_RESTORE,
	  "a restored node is ready at once",
	  { .nodes = 3, .links = 3, .restores = 1, .moves = 8 } },
	{ NO_WAIT_AFTER_RESTORE,
	  "a restored node is ready at once, and the block was parked",
	  { .nodes = 3, .links = 2, .restores = 1, .parks = 1, .moves = 8 } },
	{ MEETING_OF_OWN_LINKS,
	  "who is met tells only of gifts by and to the node that asks",
	  { .nodes = 3, .links = 4, .deaths = 1, .restores = 1, .moves = 14 } },
	{ ACK_WITHOUT_CHAINS,
	  "acknowledgements do not come with what is known",
	  { .nodes = 4, .links = 3, .deaths = 1, .moves = 12 } },
	{ ACK_OF_SUBJECT,
	  "acknowledgements come with what is known of the subject alone",
	  { .nodes = 4, .links = 3, .deaths = 2, .moves = 13 } },
	{ ACK_TWICE,
	  "two forgets of one node are acknowledged",
	  { .nodes = 3, .links = 3, .deaths = 1, .moves = 12 } },
	{ DROP_OF_ORPHANS,
	  "a forget does not count any more while its issuer is being forgotten",
	  { .nodes = 3, .links = 3, .deaths = 1, .offs = 1, .forget_off = true, .moves = 12 } },
	{ WORDS_OF_BEFORE,
	  "an acknowledgement counts although another member died since",
	  { .nodes = 4, .links = 3, .deaths = 2, .moves = 12 } },
	{ HEIR_BEFORE_READY,
	  "an heir inherits before it is ready",
	  { .nodes = 3, .links = 4, .deaths = 1, .restores = 1, .moves = 14 } },
	{ READY_BEFORE_DISK,
	  "a node is ready before what it heard is on its disk",
	  { .nodes = 3, .links = 3, .deaths = 1, .crashes = 1, .restores = 1, .moves = 14 } },
	{ TRUST_AFTER_NEWS,
	  "a node trusts its disk although another one knows later links of it",
	  { .nodes = 3, .links = 4, .restores = 1, .offs = 2, .wary = true, .moves = 16 } },
	{ TRUST_FIRST_ANSWER,
	  "a node trusts its disk after one answer, without waiting for other nodes that are up",
	  { .nodes = 3, .links = 2, .restores = 1, .offs = 1, .moves = 12 } },
	{ TRUST_WHILE_FORGOTTEN,
	  "a node trusts its disk while another one forgets it",
	  { .nodes = 3, .links = 3, .offs = 2, .forget_off = true, .moves = 12 } },
	{ USE_OF_EARLIER_GIFT,
	  "a node that is not ready uses what it got before its restart",
	  { .nodes = 3, .links = 4, .restores = 1, .moves = 12 } },
};

static unsigned int tests, failed;

static void walk(const struct walk *w, bool has_to_be_bad)
{
	struct search *s = search_run(w->broken, &w->bounds);
	bool bad = search_found_violation(s), right = bad == has_to_be_bad;

	failed += !right;
	printf("%sok %u - %s%s: ", right ? "" : "not ", ++tests,
	       w->broken != ALL_RULES ? "if "
	       : has_to_be_bad	      ? "all rules, and two owners: "
				      : "all rules: ",
	       w->what);
	if (bad)
		printf("bad after %zu moves\n", search_length(s));
	else
		printf("%zu states, none bad%s\n", search_states(s),
		       search_is_exhaustive(s) ? "" : ", and no more were looked at");
	search_print_counterexample(s, "#   ");
	if (w->told)
		printf("#   Who is told: %s.\n", w->told);
	fflush(stdout);
	search_free(s);
}

static void walk_all(const struct walk *list, size_t n, bool has_to_be_bad)
{
	for (size_t i = 0; i < n; i++)
		walk(&list[i], has_to_be_bad);
}

#define COUNT(list) (sizeof(list) / sizeof((list)[0]))

int main(int argc, char **argv)
{
	walk_all(breaks, COUNT(breaks), true);
	walk_all(remains, COUNT(remains), true);
	walk_all(holds, COUNT(holds), false);
	if (argc > 1 && strcmp(argv[1], "--full") == 0)
		walk_all(holds_far, COUNT(holds_far), false);
	printf("1..%u\n", tests);

	return failed > 0;
}
