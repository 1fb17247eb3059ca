#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""rule_meanings - print what each rule in the kernel does, from `nft --debug=netlink list ruleset` on stdin

nft's listing can omit an expression, so two equal listings prove nothing.  The expressions themselves differ between heddle and nft in
their registers, in repeated matches, and in how they compare a prefix.  So this evaluates each rule symbolically, and prints a line for
each statement, with the set of conditions under which it runs.  The lines of two rulesets can be compared with diff.
"""
import re
import sys
import typing

DATA_LENGTH = 20  # the most that a map returns: an IPv6 address and a port
# The bytes of a key of meta, ct, rt or socket, where they are not 4.
LENGTHS = {
    **dict.fromkeys(("iifname", "oifname", "iifkind", "oifkind", "src_ip6", "dst_ip6", "nexthop6"), 16),
    **dict.fromkeys(("iiftype", "oiftype", "protocol", "zone", "proto_dst", "tcpmss"), 2),
    **dict.fromkeys(("nfproto", "l4proto", "pkttype", "direction", "nftrace", "wildcard", "transparent"), 1),
}
# nft may load a match of the packet's protocol as one of the frame's type.  They differ only for a frame that still has its VLAN tag.  That does
# not reach the IP hooks by default, is dropped before the chain `pinned`, and is neither sent nor answered by the host on an overlay's bridge.
UNTAGGED = re.compile(r"inet |bridge heddle pinned$|bridge heddle_overlay ")
SYNONYMS = {
    "meta.nfproto[0]&ff=2": {"link[12]&ff=8", "link[13]&ff=0"},
    "meta.nfproto[0]&ff=a": {"link[12]&ff=86", "link[13]&ff=dd"},
    "meta.protocol[0]&ff=8": {"link[12]&ff=8"},
    "meta.protocol[0]&ff=86": {"link[12]&ff=86"},
    **{f"meta.protocol[1]&ff={low}": {f"link[13]&ff={low}"} for low in ("0", "6", "dd")},
}


class Byte(typing.NamedTuple):
    """The value (source & mask) ^ xor; a constant has the mask 0."""
    source: str
    mask: int
    xor: int

    def __repr__(self):
        if (self.mask, self.xor) == (0xff, 0):
            return self.source
        return f"{self.source}&{self.mask:x}^{self.xor:x}" if self.mask else f"{self.xor:x}"


def constant(words):
    return b"".join(int(word, 16).to_bytes(4, sys.byteorder) for word in words.split())


def offset(register):
    return (int(register) - 1) * 16 if int(register) < 8 else (int(register) - 8) * 4


class Rule:
    def __init__(self, synonyms):
        self.synonyms = synonyms
        self.bytes, self.conditions, self.lines = {}, set(), []

    def read(self, register, length=None, before=None):
        start = offset(register)
        end = start + length if length else offset(before) if before else sys.maxsize
        return [byte for at, byte in sorted(self.bytes.items()) if start <= at < end]

    def write(self, register, values):
        """A concatenation is loaded from left to right, so the bytes behind a new value are stale."""
        start = offset(register)
        self.bytes = {at: byte for at, byte in self.bytes.items() if at < start}
        self.bytes.update(enumerate(values, start))

    def load(self, register, source, length, first=0):
        self.write(register, [Byte(f"{source}[{first + i}]", 0xff, 0) for i in range(length)])

    def compare(self, operator, register, data):
        bits = set()
        for byte, value in zip(self.read(register), constant(data)):
            wanted = value ^ byte.xor
            bit = f"{byte.source}&{byte.mask:x}={wanted:x}"
            bits |= self.synonyms.get(bit, {bit}) if byte.mask or wanted else set()
        self.conditions |= bits if operator == "eq" else {f"{operator}({' '.join(sorted(bits))})"}

    def statement(self, text):
        self.lines.append(f"{text} if {', '.join(sorted(self.conditions))}")

    def evaluate(self, text):
        if m := re.fullmatch(r"payload load (\d+)b @ (\w+) header \+ (\d+) => reg (\d+)", text):
            self.load(m[4], m[2], int(m[1]), int(m[3]))
        elif m := re.fullmatch(r"(\w+) load (\w+) => reg (\d+)(.*)", text):
            self.load(m[3], f"{m[1]}.{m[2]}{m[4]}", LENGTHS.get(m[2], 4))
        elif m := re.fullmatch(r"(fib .*) => reg (\d+)", text):
            self.load(m[2], m[1], 4)
        elif m := re.fullmatch(r"hash reg (\d+) = jhash\(reg (\d+), (\d+), (.*)", text):
            self.load(m[1], f"jhash({self.read(m[2])}, {m[3]}, {m[4]}", 4)
        elif m := re.fullmatch(r"numgen reg (\d+) = (.*)", text):
            self.load(m[1], m[2], 4)
        elif m := re.fullmatch(r"byteorder reg (\d+) = (\w+)\(reg (\d+), \d+, (\d+)\)", text):
            self.write(m[1], self.read(m[3], int(m[4]))[::-1])
        elif m := re.fullmatch(r"immediate reg ([1-9]\d*) (.*)", text):
            self.write(m[1], [Byte("", 0, value) for value in constant(m[2])])
        elif m := re.fullmatch(r"bitwise reg (\d+) = \( reg (\d+) & (.*) \) \^ (.*)", text):
            operands = zip(self.read(m[2]), constant(m[3]), constant(m[4]))
            self.write(m[1], [Byte(byte.source, byte.mask & mask, byte.xor & mask ^ xor) for byte, mask, xor in operands])
        elif m := re.fullmatch(r"cmp (\w+) reg (\d+) (.*)", text):
            self.compare(*m.groups())
        elif m := re.fullmatch(r"range eq reg (\d+) (.*)", text):
            words = m[2].split()
            self.compare("gte", m[1], " ".join(words[:len(words) // 2]))
            self.compare("lte", m[1], " ".join(words[len(words) // 2:]))
        elif m := re.fullmatch(r"range neq reg (\d+) (.*)", text):
            self.conditions.add(f"{self.read(m[1])} outside {m[2]}")
        elif m := re.fullmatch(r"lookup reg (\d+) set (\S+)(?: dreg (\d+))?( 0x\w+)?", text):
            self.lookup(m[2], self.read(m[1]), m[3], int(m[4] or "0", 16))
        else:
            self.statement(self.with_operands(text))

    def lookup(self, name, key, result, is_inverted):
        self.conditions.add(f"{key} {'not in' if is_inverted else 'in'} @{name}")
        if result == "0":
            self.statement(f"verdict of @{name}")
        elif result:
            self.load(result, f"@{name}", DATA_LENGTH)

    def with_operands(self, text):
        """Replace the registers of a statement by their contents."""
        if m := re.fullmatch(r"(dynset \w+) reg_key (\d+) (set \S+)(?: sreg_data (\d+))?(.*)", text):
            return f"{m[1]} {m[3]} {self.read(m[2], before=m[4])} {m[4] and self.read(m[4])}{m[5]}"
        address = 16 if " ip6 " in text else 4
        text = re.sub(r"(addr\w*) reg (\d+)", lambda m: f"{m[1]} {self.read(m[2], address)}", text)
        text = re.sub(r"(port|proto_\w+) reg (\d+)", lambda m: f"{m[1]} {self.read(m[2], 2)}", text)
        text = re.sub(r"counter pkts .*", "counter", text)
        return re.sub(r"(?:reg|sreg_dev) ([1-9]\d*)", lambda m: str(self.read(m[1])), text)


def main():
    chains, rule = {}, None
    for line in sys.stdin.readlines():  # at once: a slow reader prolongs the dump, which a daemon may then interrupt every time
        if m := re.fullmatch(r"((?:inet|ip6?|bridge|netdev) heddle\w* \S+) (\d+)(?: \d+)?\n", line):
            rule = Rule(SYNONYMS if UNTAGGED.match(m[1]) else {})
            # By handle: if the ruleset changes meanwhile, nft repeats its dump, and prints the rules again.
            chains.setdefault(m[1], {})[m[2]] = rule
        elif rule and line.startswith("  [ "):
            rule.evaluate(line.strip("[] \n"))
        else:
            rule = None
    for chain, rules in sorted(chains.items()):
        for number, rule in enumerate(rules.values(), 1):
            for line in rule.lines or [f"nothing if {sorted(rule.conditions)}"]:
                print(f"{chain} {number}: {line}")
    return 0 if chains else 1


if __name__ == "__main__":
    sys.exit(main())
