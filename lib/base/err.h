/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * err - errors as values
 *
 * Every function that can fail takes a `struct err *e` last and returns 0 or
 * more on success, a negative errno on failure; its outputs are untouched
 * then.  The struct holds no allocated memory, so it can report running out of memory, too.
 * @e may be NULL if the caller needs no message.  The function that notices a
 * failure describes it with err_sys() or err_cni(); each caller adds its own
 * context with err_wrap():
 *
 *	add address 10.1.0.5/24 to eth0: File exists
 *
 * A message that does not fit loses the middle of its long words, and then its own middle.  So the
 * reason at its end survives a very long name.
 *
 * Library code returns errors instead of printing them.  It exits only when out of memory
 * (memory.h).
 */
#ifndef ERR_H
#define ERR_H

/* Codes of the CNI error object.  Source: CNI specification 1.1.0, section 5 "Error". */
enum cni_code {
	CNI_E_VERSION = 1,	/* incompatible CNI version */
	CNI_E_FIELD = 2,	/* unsupported field in the network configuration */
	CNI_E_UNKNOWN = 3,	/* container unknown, the runtime need not clean up */
	CNI_E_ENV = 4,		/* bad environment variable */
	CNI_E_IO = 5,		/* I/O failure */
	CNI_E_DECODE = 6,	/* cannot decode */
	CNI_E_CONFIG = 7,	/* invalid network configuration */
	CNI_E_NETNS = 8,	/* the namespace in CNI_NETNS is not usable */
	CNI_E_AGAIN = 11,	/* transient, try again later */
	CNI_E_UNAVAILABLE = 50, /* STATUS: ADD cannot be served */
	CNI_E_LIMITED = 51,	/* STATUS: existing containers are affected too */
	CNI_E_CHECK = 100,	/* CHECK: the live state differs from the result */
	CNI_E_INTERNAL = 999,	/* anything else; upstream's code */
};

struct err {
	int errnum;	    /* positive errno, never 0 on failure */
	int cni_code;	    /* enum cni_code; 0: printed as CNI_E_INTERNAL */
	char msg[768];	    /* one sentence, outermost context first */
	char details[1024]; /* further human-readable text, may be empty */
};

/**
 * err_sys() - report a failed system call
 * @e:		filled in, may be NULL
 * @errnum:	positive errno; 0 is taken as EIO
 * @fmt:	the operation that failed; ": strerror(sys)" is appended
 *
 * Return: -@errnum, so that `return err_sys(...)` is the idiom.
 */
int err_sys(struct err *e, int errnum, const char *fmt, ...) __attribute__((format(printf, 3, 4)));

/* As err_sys(), but nothing is appended to @fmt. */
int err_msg(struct err *e, int errnum, const char *fmt, ...) __attribute__((format(printf, 3, 4)));

/**
 * err_cni() - report an error with a CNI error code
 * @e:		filled in, may be NULL
 * @cni_code:	enum cni_code
 * @fmt:	the object, its value, why that is invalid, and what to do
 *
 * Return: the errno that goes with the code: -EINVAL, -EAGAIN for
 * CNI_E_AGAIN, -EIO for CNI_E_IO, -ESTALE for CNI_E_CHECK, -EBUSY for
 * CNI_E_UNAVAILABLE and CNI_E_LIMITED.
 */
int err_cni(struct err *e, int cni_code, const char *fmt, ...)
	__attribute__((format(printf, 3, 4)));

/**
 * err_wrap() - put the caller's context in front of the message
 * @e:		the callee's error, may be NULL
 * @r:		the callee's return value, negative
 * @fmt:	context; ": " and the old message follow it
 *
 * Return: @r.
 */
int err_wrap(struct err *e, int r, const char *fmt, ...) __attribute__((format(printf, 3, 4)));

/**
 * err_detail() - append one line to the details
 * @e:		may be NULL
 * @fmt:	a line without its newline; lines are joined with "; "
 */
void err_detail(struct err *e, const char *fmt, ...) __attribute__((format(printf, 2, 3)));

/**
 * err_keep_first() - keep the first error of a sequence of steps
 * @first:	the error kept so far, 0 for none
 * @e:		where the kept error was reported, may be NULL
 * @r:		the next step's return value
 * @step_error:	the next step's error
 *
 * For work that continues after failures (DEL, GC): the first failure is kept as
 * it is, later ones are added to its details.
 *
 * Return: @first if it is negative, else @r.
 */
int err_keep_first(int first, struct err *e, int r, const struct err *step_error);

#endif
