/* SPDX-License-Identifier: GPL-2.0-or-later */
/* calls - see calls.h */
#include "tests/steps/calls.h"

#include <err.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include <linux/bpf.h>
#include <linux/genetlink.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <linux/rtnetlink.h>

#include "lib/base/cleanup.h"

/* The netlink messages of one call. */
static char messages[1 << 22] __attribute__((aligned(NLMSG_ALIGNTO)));

/* Append a word to the call's text, unless the text has it already. */
__attribute__((format(printf, 2, 3))) static void add_word(struct call *call, const char *format,
							   ...)
{
	const size_t used = strlen(call->text);
	char word[200];
	va_list args;

	va_start(args, format);
	vsnprintf(word, sizeof(word), format, args);
	va_end(args);
	word[strcspn(word, "\n")] = '\0';
	if (!strstr(call->text, word))
		snprintf(call->text + used, sizeof(call->text) - used, "%s%s", used ? " " : "",
			 word);
}

/* ---- the thread's memory and descriptors ---------------------------------------------------- */

static void exit_if_refused(const char *function)
{
	if (errno == EPERM || errno == ENOSYS)
		err(EXIT_REFUSED, "%s", function);
}

/* Return: the number of bytes copied. */
static size_t read_memory(pid_t tid, uintptr_t from, void *to, size_t size)
{
	const struct iovec local = { to, size }, remote = { (void *)from, size };
	const ssize_t n = process_vm_readv(tid, &local, 1, &remote, 1, 0);

	if (n >= 0)
		return n;
	exit_if_refused("process_vm_readv");

	return 0;
}

static pid_t find_process(pid_t tid)
{
	char path[64], line[256];
	pid_t pid = tid;
	FILE *status;

	snprintf(path, sizeof(path), "/proc/%d/status", tid);
	status = fopen(path, "re");
	if (!status)
		return tid;
	while (fgets(line, sizeof(line), status) && sscanf(line, "Tgid: %d", &pid) != 1)
		;
	fclose(status);

	return pid;
}

/* Return: the protocol of the thread's netlink socket @fd, or -1 for any other descriptor. */
static int find_netlink_protocol(pid_t tid, int fd)
{
	AUTO_FD int process = syscall(SYS_pidfd_open, find_process(tid), 0);
	AUTO_FD int copy = -1;
	socklen_t size = sizeof(int);
	int domain = 0, protocol = -1;

	if (process >= 0)
		copy = syscall(SYS_pidfd_getfd, process, fd, 0);
	if (copy < 0) {
		exit_if_refused("pidfd_getfd");
		return -1;
	}
	if (getsockopt(copy, SOL_SOCKET, SO_DOMAIN, &domain, &size) == 0 && domain == AF_NETLINK)
		getsockopt(copy, SOL_SOCKET, SO_PROTOCOL, &protocol, &size);

	return protocol;
}

/* ---- netlink -------------------------------------------------------------------------------- */

/* Return: the string attribute @type that follows a family header of @header_size bytes, or "". */
static const char *find_string(const struct nlmsghdr *message, size_t header_size, int type)
{
	const struct rtattr *attr = (const void *)((const char *)NLMSG_DATA(message) + header_size);
	int left = (int)message->nlmsg_len - (int)NLMSG_SPACE(header_size);

	for (; RTA_OK(attr, left); attr = RTA_NEXT(attr, left))
		if ((attr->rta_type & NLA_TYPE_MASK) == type)
			return RTA_DATA(attr);

	return "";
}

/* Each kind of object has four message types in a row: new, delete, get and set. */
static void describe_rtnetlink(struct call *call, const struct nlmsghdr *message)
{
	static const char *const objects[] = { "link", "address", "route", "neighbour",
					       "rule", "qdisc",	  "class", "filter" };
	const size_t object = RTM_FAM(message->nlmsg_type);
	const char verb = "+-?="[message->nlmsg_type % 4];

	if (verb == '?')
		return;
	if (object == RTM_FAM(RTM_NEWLINK))
		add_word(call, "%clink:%.15s", verb,
			 find_string(message, sizeof(struct ifinfomsg), IFLA_IFNAME));
	else
		add_word(call, "%c%s", verb,
			 object < ARRAY_SIZE(objects) ? objects[object] : "other");
}

static void describe_nftables(struct call *call, const struct nlmsghdr *message)
{
	static const struct {
		const char *word;
		int name_attribute;
	} kinds[] = {
		[NFT_MSG_NEWTABLE] = { "+table:", NFTA_TABLE_NAME },
		[NFT_MSG_DELTABLE] = { "-table:", NFTA_TABLE_NAME },
		[NFT_MSG_NEWCHAIN] = { "+chain" },
		[NFT_MSG_DELCHAIN] = { "-chain" },
		[NFT_MSG_NEWRULE] = { "+rule" },
		[NFT_MSG_DELRULE] = { "-rule" },
		[NFT_MSG_NEWSET] = { "+set" },
		[NFT_MSG_DELSET] = { "-set" },
		[NFT_MSG_NEWSETELEM] = { "+element:", NFTA_SET_ELEM_LIST_SET },
		[NFT_MSG_DELSETELEM] = { "-element:", NFTA_SET_ELEM_LIST_SET },
	};
	const size_t type = NFNL_MSG_TYPE(message->nlmsg_type);

	if (type < ARRAY_SIZE(kinds) && kinds[type].word)
		add_word(call, "%s%.40s", kinds[type].word,
			 find_string(message, sizeof(struct nfgenmsg), kinds[type].name_attribute));
}

static void describe_netfilter(struct call *call, const struct nlmsghdr *message)
{
	switch (message->nlmsg_type) {
	case NFNL_MSG_BATCH_BEGIN: /* every change to nftables is in a batch */
		add_word(call, "nft");
		break;
	case NFNL_SUBSYS_CTNETLINK << 8 | IPCTNL_MSG_CT_NEW:
		add_word(call, "=conntrack");
		break;
	case NFNL_SUBSYS_CTNETLINK << 8 | IPCTNL_MSG_CT_DELETE:
		add_word(call, "-conntrack");
		break;
	default:
		if (NFNL_SUBSYS_ID(message->nlmsg_type) == NFNL_SUBSYS_NFTABLES)
			describe_nftables(call, message);
	}
}

/* Describe the first @size bytes of `messages`. */
static void describe_netlink(struct call *call, int protocol, size_t size)
{
	const struct nlmsghdr *message = (const void *)messages;

	for (ssize_t left = size; left > 0 && NLMSG_OK(message, (size_t)left);
	     message = NLMSG_NEXT(message, left)) {
		const struct genlmsghdr *generic = NLMSG_DATA(message);
		const bool is_dump = (message->nlmsg_flags & NLM_F_DUMP) == NLM_F_DUMP;

		if (protocol == NETLINK_ROUTE && message->nlmsg_type >= RTM_BASE)
			describe_rtnetlink(call, message);
		else if (protocol == NETLINK_NETFILTER)
			describe_netfilter(call, message);
		else if (protocol == NETLINK_GENERIC && message->nlmsg_type > GENL_ID_CTRL &&
			 !is_dump)
			add_word(call, "generic:%d", generic->cmd);
	}
}

/* ---- system calls --------------------------------------------------------------------------- */

static void describe_send(struct call *call, int fd, uintptr_t data, size_t size)
{
	const int protocol = find_netlink_protocol(call->tid, fd);

	if (protocol >= 0 && size <= sizeof(messages))
		describe_netlink(call, protocol, read_memory(call->tid, data, messages, size));
}

static void describe_sendmsg(struct call *call, int fd, uintptr_t address)
{
	const int protocol = find_netlink_protocol(call->tid, fd);
	struct msghdr header = { 0 };
	size_t size = 0;

	if (protocol < 0 || !read_memory(call->tid, address, &header, sizeof(header)))
		return;
	for (size_t i = 0; i < header.msg_iovlen; i++) {
		struct iovec part = { 0 };

		read_memory(call->tid, (uintptr_t)(header.msg_iov + i), &part, sizeof(part));
		if (part.iov_len <= sizeof(messages) - size)
			size += read_memory(call->tid, (uintptr_t)part.iov_base, messages + size,
					    part.iov_len);
	}
	describe_netlink(call, protocol, size);
}

static void describe_write(struct call *call, int fd, uintptr_t data, size_t size)
{
	char path[64], target[256] = "", value[21] = "";

	snprintf(path, sizeof(path), "/proc/%d/fd/%d", call->tid, fd);
	if (readlink(path, target, sizeof(target) - 1) < 0)
		return;
	if (strstr(target, "/proc/sys/") == target || strstr(target, "/sys/") == target) {
		read_memory(call->tid, data, value,
			    size < sizeof(value) ? size : sizeof(value) - 1);
		add_word(call, "%s=%s", target, value);
	} else if (strstr(target, "socket:") == target) {
		describe_send(call, fd, data, size);
	}
}

static void describe_bpf(struct call *call, int command)
{
	switch (command) {
	case BPF_MAP_UPDATE_ELEM:
	case BPF_MAP_DELETE_ELEM:
	case BPF_PROG_ATTACH:
	case BPF_PROG_DETACH:
	case BPF_LINK_CREATE:
	case BPF_LINK_UPDATE:
	case BPF_LINK_DETACH:
		add_word(call, "bpf:%d", command);
		break;
	default:
		break;
	}
}

/* Files count because servers follow them, and they decide what a killed operation leaves. */
static void describe_file(struct call *call, char verb, uintptr_t path_address)
{
	char path[150] = "";

	read_memory(call->tid, path_address, path, sizeof(path) - 1);
	add_word(call, "%cfile:%s", verb, path);
}

void calls_describe(struct call *call, uint64_t number, const uint64_t *args)
{
	*call->text = '\0';
	switch (number) {
	case SYS_write:
	case SYS_pwrite64:
		describe_write(call, args[0], args[1], args[2]);
		break;
	case SYS_sendto:
		describe_send(call, args[0], args[1], args[2]);
		break;
	case SYS_sendmsg:
		describe_sendmsg(call, args[0], args[1]);
		break;
	case SYS_bpf:
		describe_bpf(call, args[0]);
		break;
#ifdef SYS_rename
	case SYS_rename:
	case SYS_link:
		describe_file(call, '+', args[1]);
		break;
	case SYS_unlink:
		describe_file(call, '-', args[0]);
		break;
#endif
#ifdef SYS_renameat
	case SYS_renameat:
#endif
	case SYS_renameat2:
	case SYS_linkat:
		describe_file(call, '+', args[3]);
		break;
	case SYS_unlinkat:
		describe_file(call, '-', args[1]);
		break;
	default:
		break;
	}
}
