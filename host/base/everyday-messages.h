/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * everyday-messages - clearer words for common messages whose text scripts rely on
 *
 * Several of these texts are Docker's.  The message's reason selects the words.
 * tests/e2e/command/error-layout.bats causes each of them.
 */
#ifndef HOST_EVERYDAY_MESSAGES_H
#define HOST_EVERYDAY_MESSAGES_H

struct message;

struct everyday_message {
	char *cause, *next_step; /* owned */
	bool prints_step_without_tty; /* the original text misleads, so @next_step follows it in a pipe too */
};

/**
 * everyday_message_find() - look up the cause and the next step of a message
 *
 * Return: whether @message is an everyday one.  If not, @ret is untouched.
 */
bool everyday_message_find(const struct message *message, struct everyday_message *ret);
void everyday_message_clear(struct everyday_message *message);

#endif
