/* SPDX-License-Identifier: GPL-2.0-or-later */
/* difference-check - the check under which doctor reports a difference that a plugin's CHECK has found */
#ifndef DOCTOR_DIFFERENCE_CHECK_H
#define DOCTOR_DIFFERENCE_CHECK_H

/*
 * @text: one difference, in the plugin's words, which may follow the name of @network.
 * Return: the name that scripts see, a constant.
 */
const char *difference_get_check_name(const char *text, const char *network);

#endif
