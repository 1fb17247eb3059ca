/* SPDX-License-Identifier: GPL-2.0-or-later */
/* error - convert between struct err and the CNI error object, which plugins and netd return */
#ifndef CNI_ERROR_H
#define CNI_ERROR_H

#include <jansson.h>

struct err;

/**
 * cni_error_to_json() - add the keys of an error to an object
 *
 * Those are CNI's code, msg and details, and heddle's own: see "Errors" in docs/internals/control.md.
 * If a string is not valid UTF-8, its non-ASCII bytes become '?'.
 */
void cni_error_to_json(const struct err *e, json_t *obj);

/**
 * cni_error_from_json() - convert an error object to a struct err
 * @obj: may be NULL; if its msg is empty, @e gets a message with the code
 *
 * Return: the errno for its code (see err_cni()); or -EPROTO, with @e untouched, if @obj has no
 * msg.
 */
int cni_error_from_json(const json_t *obj, struct err *e);

#endif
