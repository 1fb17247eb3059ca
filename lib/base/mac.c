/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mac - see mac.h. */
#include "lib/base/mac.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

int mac_parse(const char *text, uint8_t ret[6])
{
	/* Digits per group: 2 in 02:00:5e:10:00:01, 4 in 0200.5e10.0001. */
	const size_t len = strlen(text), group = len == 14 ? 4 : 2;
	char separator;
	uint8_t mac[6];

	if (len == 14)
		separator = '.';
	else if (len == 17)
		separator = text[2];
	else
		separator = '\0';
	if (!separator || !strchr(":-.", separator) || (separator == '.') != (group == 4))
		return -EINVAL;
	for (size_t i = 0; i < 2 * sizeof(mac); i++, text++) {
		const char digits[2] = { *text, '\0' };
		const int value = (int)strtoul(digits, NULL, 16);

		if (!isxdigit((unsigned char)*text))
			return -EINVAL;
		mac[i / 2] = (uint8_t)(i % 2 ? mac[i / 2] << 4 | value : value);
		if (i % group == group - 1 && i + 1 < 2 * sizeof(mac) && *++text != separator)
			return -EINVAL;
	}
	memcpy(ret, mac, sizeof(mac));

	return 0;
}

const char *mac_str(const uint8_t mac[6], char buf[MAC_STRLEN])
{
	static const char digits[] = "0123456789abcdef";

	for (size_t i = 0; i < 6; i++) {
		buf[3 * i] = digits[mac[i] >> 4];
		buf[3 * i + 1] = digits[mac[i] & 0xf];
		buf[3 * i + 2] = i < 5 ? ':' : '\0';
	}

	return buf;
}
