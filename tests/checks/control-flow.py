#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""control-flow FILE... - print each place in C files where control flow is folded into an expression

That is a ?: inside another ?:, a ?: that spans lines in a return statement, and an assignment in the condition of an if.
A list of fallbacks, `a ?: b ?: c`, is not nested.  Macro definitions are left out, as many must be expressions.
"""
import pathlib
import re
import sys
from collections.abc import Iterator
from dataclasses import dataclass, field

TOKEN = re.compile(r"""
    (?P<ignored> /\*.*?\*/ | //[^\n]* | ^\#(?:\\\n|[^\n])* )
    | "(?:\\.|[^"\\])*" | '(?:\\.|[^'\\])+'
    | \w+ | \?: | (?:<<|>>|[-+*/%&|^<>=!])= | \S""", re.S | re.M | re.X)
ASSIGNMENTS = {"=", "+=", "-=", "*=", "/=", "%=", "&=", "|=", "^=", "<<=", ">>="}
SEPARATORS = ASSIGNMENTS | {",", ";", "return"}
CONDITIONALS = {"?", "?:"}


@dataclass
class Token:
    """An opening bracket stands for everything up to its closing bracket."""
    text: str
    first_line: int
    last_line: int
    contents: list["Token"] = field(default_factory=list)


Complaint = tuple[int, str]


def parse(source: str) -> list[Token]:
    open_brackets = [Token("", 1, 1)]
    line, position = 1, 0
    for match in TOKEN.finditer(source):
        line += source.count("\n", position, match.start())
        position = match.start()
        if match["ignored"]:
            continue
        if match[0] in (")", "]", "}") and len(open_brackets) > 1:
            open_brackets.pop().last_line = line
            continue
        token = Token(match[0], line, line)
        open_brackets[-1].contents.append(token)
        if token.text in ("(", "[", "{"):
            open_brackets.append(token)
    return open_brackets[0].contents


def contains(tokens: list[Token], operators: set[str]) -> bool:
    """Whether one of the operators occurs at any depth, outside of initializers."""
    return any(token.text in operators or (token.text != "{" and contains(token.contents, operators)) for token in tokens)


def check_expression(expression: list[Token], is_returned: bool) -> Iterator[Complaint]:
    operators = [token for token in expression if token.text in CONDITIONALS]
    if not operators:
        return
    is_chain = len(operators) > 1 and any(operator.text == "?" for operator in operators)
    if is_chain or any(contains(token.contents, CONDITIONALS) for token in expression):
        yield operators[0].first_line, "nested ?: - use if, or a variable"
    elif is_returned and expression[0].first_line != expression[-1].last_line:
        yield operators[0].first_line, "?: spans lines in a return - use if, or a variable"


def check_tokens(tokens: list[Token], is_returned: bool) -> Iterator[Complaint]:
    expression: list[Token] = []
    previous = ""
    for token in tokens:
        if previous == "if" and contains(token.contents, ASSIGNMENTS):
            yield token.first_line, "assignment in a condition - assign in a statement before the if"
        if token.contents:
            yield from check_tokens(token.contents, is_returned)
        if token.text in SEPARATORS:
            yield from check_expression(expression, is_returned)
            expression = []
        else:
            expression.append(token)
        if token.text in ("return", ";"):
            is_returned = token.text == "return"
        previous = token.text
    yield from check_expression(expression, is_returned)


def main() -> bool:
    complaints = [
        f"{name}:{line}: {text}"
        for name in sys.argv[1:]
        for line, text in sorted(set(check_tokens(parse(pathlib.Path(name).read_text(encoding="utf-8")), False)))
    ]
    for complaint in complaints:
        print(complaint)
    return bool(complaints)


sys.exit(main())
