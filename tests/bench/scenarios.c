/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * scenarios - what is measured, and what is wanted of it
 *
 * A new measurement is a row here and, if it wants another network, a conflist
 * in conf/.
 */
#include "lib/base/cleanup.h"
#include "tests/bench/bench.h"

struct contender contenders[N_WHO] = {
	[HEDDLE] = { "heddle", "build/plugins", true, true, "#2f7d5b" },
	[REFERENCE] = { "reference", "/usr/lib/cni", true, false, "#c0692b" },
	[LEAST] = { "least", "build/bench/least", false, false, "#7a7f87" },
	[NETAVARK] = { "netavark", NULL, false, false, "#7b4fa8" },
	[EARLIER] = { "earlier", NULL, true, true, "#3f7fbf" },
};

/* ---- lanes and steps ---------------------------------------------------------- */

static const struct lane_def bridge_lanes[] = {
	{ HEDDLE, "", "bridge.conflist", 0 },
	{ REFERENCE, "", "bridge.conflist", 0 },
	{ LEAST, "", "bridge.conflist", 0 },
	{ EARLIER, "", "bridge.conflist", 0 },
};

#define NFTABLES "nftables" /* the reference's other backend; its default is iptables */

static const struct lane_def masq_lanes[] = {
	{ HEDDLE, "", "bridge-masq.conflist", 0 },
	{ REFERENCE, "", "bridge-masq.conflist", 0 },
	{ REFERENCE, NFTABLES, "bridge-masq-nftables.conflist", .nft_only = true },
};

#define NO_LEASES   "no leases"
#define MANY_LEASES "10,000 leases"

static const struct lane_def lease_lanes[] = {
	{ HEDDLE, NO_LEASES, "host-local.conflist", 0 },
	{ REFERENCE, NO_LEASES, "host-local.conflist", 0 },
	{ HEDDLE, MANY_LEASES, "host-local.conflist", 10000 },
	{ REFERENCE, MANY_LEASES, "host-local.conflist", 10000 },
};

#define ALONE  "alone"
#define AMONG  "1,000 others"
#define OTHERS 1000

static const struct lane_def chain_lanes[] = {
	{ HEDDLE, ALONE, "podman.conflist" },
	{ REFERENCE, ALONE, "podman.conflist" },
	{ HEDDLE, AMONG, "podman.conflist", .others = OTHERS },
};

#define WHOLE "whole"
#define BARE  "bridge"
#define FAST  "fastpath"

static const struct lane_def own_lanes[] = {
	{ HEDDLE, WHOLE, "heddle.conflist" },
	{ HEDDLE, BARE, "bridge.conflist" },
	{ HEDDLE, FAST, "heddle-fastpath.conflist" },
	{ REFERENCE, WHOLE, "chain.conflist" },
	{ REFERENCE, NFTABLES, "chain-nftables.conflist", .nft_only = true },
	{ NETAVARK, WHOLE },
	{ EARLIER, WHOLE, "heddle.conflist" },
};

#define VERSION	 "VERSION"
#define ADD	 "ADD"
#define DEL	 "DEL"
#define DEL_BARE "DEL without prevResult"
#define GC	 "GC"
#define CONNECT	 "connect"
#define TO_END	 STEP_TO_END

static const struct step version_steps[] = { { OP_VERSION, VERSION } };
static const struct step attach_steps[] = { { OP_ADD, ADD }, { OP_DEL, DEL } };
static const struct step chain_steps[] = {
	{ OP_ADD, ADD },
	{ OP_CONNECT, CONNECT },
	{ OP_DEL, DEL },
};
static const struct step lease_steps[] = {
	{ OP_ADD, ADD },	   { OP_DEL, DEL },  { OP_ADD, NULL },
	{ OP_DEL_BARE, DEL_BARE }, { OP_ADD, NULL }, { OP_GC, GC },
};

#define LANES(l) .lanes = (l), .n_lanes = ARRAY_SIZE(l)
#define STEPS(s) .steps = (s), .n_steps = ARRAY_SIZE(s)

/* ---- scenarios ---------------------------------------------------------------- */

const struct scenario scenarios[] = {
	{
		.name = "process",
		.title = "a process that does nothing",
		LANES(bridge_lanes),
		STEPS(version_steps),
		.containers = 1,
		.run = run_rounds,
	},
	{
		.name = "bridge",
		.title = "bridge + host-local",
		LANES(bridge_lanes),
		STEPS(attach_steps),
		.wires = true,
		.containers = 1,
		.run = run_rounds,
	},
	{
		.name = "masq",
		.title = "bridge + host-local, ipMasq",
		LANES(masq_lanes),
		STEPS(attach_steps),
		.wires = true,
		.containers = 1,
		.run = run_rounds,
	},
	{
		.name = "host-local",
		.title = "host-local",
		LANES(lease_lanes),
		STEPS(lease_steps),
		.containers = 1,
		.rounds_per_round = 4, /* the reference takes 100 ms for each */
		.run = run_rounds,
	},
	{
		.name = "parallel",
		.title = "bridge + host-local, 8 in parallel",
		LANES(bridge_lanes),
		STEPS(attach_steps),
		.wires = true,
		.containers = 96,
		.width = 8,
		.rounds_per_round = 20,
		.run = run_batches,
	},
	{
		.name = "sequence",
		.title = "bridge + host-local, one after another",
		LANES(bridge_lanes),
		STEPS(attach_steps),
		.wires = true,
		.containers = 16,
		.width = 1,
		.rounds_per_round = 20,
		.run = run_batches,
	},
	{
		.name = "own",
		.title = "a network of heddle network create, one port",
		LANES(own_lanes),
		STEPS(attach_steps),
		.wires = true,
		.publishes = true,
		.containers = 1,
		.rounds_per_round = 2, /* the reference takes 200 ms for each */
		.run = run_rounds,
	},
	{
		/* The last: what it fills its hosts with is there until the end. */
		.name = "chain",
		.title = "Podman's chain: bridge + portmap + firewall + tuning, one port",
		LANES(chain_lanes),
		STEPS(chain_steps),
		.wires = true,
		.publishes = true,
		.containers = 1,
		.rounds_per_round = 3, /* the reference takes 300 ms for each */
		.run = run_rounds,
	},
};
const size_t n_scenarios = ARRAY_SIZE(scenarios);

/* ---- goals -------------------------------------------------------------------- */

#define OVER(...)   .over = { __VA_ARGS__ }
#define UNDER(...)  .under = { __VA_ARGS__ }
#define AT_LEAST(x) .kind = TIMES_AT_LEAST, .bound = (x)
#define AT_MOST(x)  .kind = TIMES_AT_MOST, .bound = (x)
#define MS_MORE(x)  .kind = MORE_AT_MOST, .bound = (x)
#define REF_HEDDLE(scenario, step)                                                                 \
	OVER(scenario, step, REFERENCE, ""), UNDER(scenario, step, HEDDLE, "")
#define CHAIN_REF_HEDDLE(step)                                                                     \
	OVER("chain", step, REFERENCE, ALONE), UNDER("chain", step, HEDDLE, ALONE)
#define OWN_REF_HEDDLE(step) OVER("own", step, REFERENCE, WHOLE), UNDER("own", step, HEDDLE, WHOLE)
#define OWN_PEER_HEDDLE(step, who, variant)                                                        \
	OVER("own", step, who, variant), UNDER("own", step, HEDDLE, WHOLE)
#define HEDDLE_EARLIER(scenario, step, variant)                                                    \
	OVER(scenario, step, HEDDLE, variant), UNDER(scenario, step, EARLIER, variant),            \
		.measure = CPU
#define BATCH_EARLIER(scenario) OVER(scenario, ADD, HEDDLE, ""), UNDER(scenario, ADD, EARLIER, "")
#define CHAIN_AMONG_ALONE(step)                                                                    \
	OVER("chain", step, HEDDLE, AMONG), UNDER("chain", step, HEDDLE, ALONE)

const struct goal goals[] = {
	{ "bridge ADD, reference / heddle", REF_HEDDLE("bridge", ADD), AT_LEAST(3.5) },
	{ "bridge DEL, reference / heddle", REF_HEDDLE("bridge", DEL), AT_LEAST(10) },
	{ "bridge ADD, heddle / least", OVER("bridge", ADD, HEDDLE, ""),
	  UNDER("bridge", ADD, LEAST, ""), AT_MOST(1.3) },
	{ "bridge DEL, heddle / least", OVER("bridge", DEL, HEDDLE, ""),
	  UNDER("bridge", DEL, LEAST, ""), AT_MOST(1.3) },
	{ "bridge ADD, peak memory, heddle / reference", OVER("bridge", ADD, HEDDLE, ""),
	  UNDER("bridge", ADD, REFERENCE, ""), .measure = MEMORY, AT_MOST(0.25) },
	{ "bridge DEL, peak memory, heddle / reference", OVER("bridge", DEL, HEDDLE, ""),
	  UNDER("bridge", DEL, REFERENCE, ""), .measure = MEMORY, AT_MOST(0.25) },
	{ "bridge with ipMasq ADD, reference / heddle", REF_HEDDLE("masq", ADD), AT_LEAST(3.5) },
	{ "bridge with ipMasq DEL, reference / heddle", REF_HEDDLE("masq", DEL), AT_LEAST(10) },
	{ "8 in parallel ADD, reference / heddle", REF_HEDDLE("parallel", ADD), AT_LEAST(5) },
	{ "8 in parallel DEL, reference / heddle", REF_HEDDLE("parallel", DEL), AT_LEAST(5) },
	{ "8 in parallel DEL to the end, reference / heddle", REF_HEDDLE("parallel", TO_END),
	  AT_LEAST(4) },
	{ "host-local ADD, 10,000 leases / none", OVER("host-local", ADD, HEDDLE, MANY_LEASES),
	  UNDER("host-local", ADD, HEDDLE, NO_LEASES), AT_MOST(1.3) },
	{ "host-local ADD, 10,000 leases - none", OVER("host-local", ADD, HEDDLE, MANY_LEASES),
	  UNDER("host-local", ADD, HEDDLE, NO_LEASES), MS_MORE(3) },
	{ "host-local DEL without prevResult, heddle / reference",
	  OVER("host-local", DEL_BARE, HEDDLE, MANY_LEASES),
	  UNDER("host-local", DEL_BARE, REFERENCE, MANY_LEASES), AT_MOST(0.5) },
	{ "host-local GC / reference's DEL", OVER("host-local", GC, HEDDLE, MANY_LEASES),
	  UNDER("host-local", DEL_BARE, REFERENCE, MANY_LEASES), AT_MOST(0.5) },
	{ "own network ADD, whole / bridge alone", OVER("own", ADD, HEDDLE, WHOLE),
	  UNDER("own", ADD, HEDDLE, BARE), AT_MOST(1.3) },
	{ "own network ADD, peak memory, whole / bridge alone", OVER("own", ADD, HEDDLE, WHOLE),
	  UNDER("own", ADD, HEDDLE, BARE), .measure = MEMORY, AT_MOST(1.1) },
	{ "own network ADD, fastpath - without", OVER("own", ADD, HEDDLE, FAST),
	  UNDER("own", ADD, HEDDLE, WHOLE), MS_MORE(0.5) },
	{ "own network DEL, fastpath - without", OVER("own", DEL, HEDDLE, FAST),
	  UNDER("own", DEL, HEDDLE, WHOLE), MS_MORE(0.5) },
	{ "own network ADD, reference's chain / heddle", OWN_REF_HEDDLE(ADD), AT_LEAST(40) },
	{ "own network DEL, reference's chain / heddle", OWN_REF_HEDDLE(DEL), AT_LEAST(25) },
	{ "own network ADD, reference with nftables / heddle",
	  OWN_PEER_HEDDLE(ADD, REFERENCE, NFTABLES), AT_LEAST(10) },
	{ "own network DEL, reference with nftables / heddle",
	  OWN_PEER_HEDDLE(DEL, REFERENCE, NFTABLES), AT_LEAST(10) },
	{ "own network ADD, netavark / heddle", OWN_PEER_HEDDLE(ADD, NETAVARK, WHOLE),
	  AT_LEAST(2) },
	{ "own network DEL, netavark / heddle", OWN_PEER_HEDDLE(DEL, NETAVARK, WHOLE),
	  AT_LEAST(2) },
	{ "bridge ADD, CPU time, heddle / earlier", HEDDLE_EARLIER("bridge", ADD, ""), AT_MOST(1) },
	{ "bridge DEL, CPU time, heddle / earlier", HEDDLE_EARLIER("bridge", DEL, ""), AT_MOST(1) },
	{ "own network ADD, CPU time, heddle / earlier", HEDDLE_EARLIER("own", ADD, WHOLE),
	  AT_MOST(1) },
	{ "own network DEL, CPU time, heddle / earlier", HEDDLE_EARLIER("own", DEL, WHOLE),
	  AT_MOST(1) },
	{ "8 in parallel ADD, heddle / earlier", BATCH_EARLIER("parallel"), AT_MOST(1) },
	{ "one after another ADD, heddle / earlier", BATCH_EARLIER("sequence"), AT_MOST(1) },
	{ "Podman's chain ADD, reference / heddle", CHAIN_REF_HEDDLE(ADD), AT_LEAST(10) },
	{ "Podman's chain DEL, reference / heddle", CHAIN_REF_HEDDLE(DEL), AT_LEAST(25) },
	{ "Podman's chain ADD, 1,000 containers of 10 ports / none", CHAIN_AMONG_ALONE(ADD),
	  AT_MOST(1.3) },
	{ "connection to a port, among 10,000 / alone", CHAIN_AMONG_ALONE(CONNECT), AT_MOST(1.2) },
};
const size_t n_goals = ARRAY_SIZE(goals);
