"""The house rules. Each takes a Tree and gives its complaints, "path:line: what is wrong"."""

import ast
import collections
import graphlib
import os
import re
from collections.abc import Iterator

from . import cpp, table
from .tree import File

RULES = []


def rule(function):
    RULES.append(function)
    return function


def is_among(folder, entries):
    """Tells whether a list of table.py names the folder."""
    return any(folder == entry or
               (entry.endswith("/*") and (folder + "/").startswith(entry.removesuffix("*")))
               for entry in entries)


def is_test(path):
    return path.startswith(table.TESTS + "/")


def ours(path):
    return is_test(path) or path.split("/")[0] in table.ARROWS


def is_pure(path):
    return is_among(os.path.dirname(path), table.PURE_FOLDERS) or \
        os.path.splitext(path)[0] in table.PURE_FILES


def subject_of(path):
    """Returns the top folder of a path. Each folder of node/ and node/ports/ is a subject."""
    folders = path.split("/")[:-1]
    depth = 3 if folders[:2] == ["node", "ports"] else 2 if folders[:1] == ["node"] else 1
    return "/".join(folders[:depth])


def our_includes(tree):
    """Yields the file, line and header of each include of the product that stands in quotes."""
    for file in tree.cpp():
        if file.folder in table.ARROWS:
            for line, quote, target in cpp.includes(file.text):
                if quote == '"':
                    yield file, line, target


def matches(file, text, pattern):
    for match in re.finditer(pattern, text):
        yield f"{file.path}:{text.count(chr(10), 0, match.start()) + 1}", match.group().strip()


@rule
def includes_follow_the_arrows(tree):
    for file, line, target in our_includes(tree):
        where, there = f"{file.path}:{line}", os.path.dirname(target)
        if is_test(target):
            yield f"{where}: production code includes a test: {target}"
        elif there != file.folder and not is_among(there, table.ARROWS[file.folder]):
            yield f"{where}: {file.folder} may not include {there}: {target}"
        allowed = table.ONLY_HEADERS.get((file.folder, there))
        if allowed is not None and os.path.basename(target) not in allowed:
            yield f"{where}: {file.folder} may include of {there} only {', '.join(allowed)}"


# Also finds these words as parts of names, but not in "redistribute" or "as32".
FRONT_END = re.compile(r"(?:(?i:redis)|(?<![a-z0-9])s3|S3)(?![a-z0-9])|(?i:flush_?(?:db|all))\b")


@rule
def core_names_no_front_end(tree):
    for file in tree.files:
        if file.is_code and is_among(file.folder, table.CORE_FOLDERS):
            for where, word in matches(file, without_released_texts(file), FRONT_END):
                yield f"{where}: {word}: the core knows no front end; give the general reason, " \
                      "or hand the knowledge in, as with storage/records/record_roles.h"


def without_released_texts(file):
    def shorten(match):
        token = match.group()
        if token.startswith('"'):
            for words in table.RELEASED_TEXTS.get(file.path, ()):
                token = token.replace(words, "")
        return token
    return cpp.TOKEN.sub(shorten, file.text)


@rule
def subjects_form_no_cycle(tree):
    users = collections.defaultdict(set)
    for file, _, target in our_includes(tree):
        if subject_of(file.path) != subject_of(target):
            users[subject_of(target)].add(subject_of(file.path))
    try:
        graphlib.TopologicalSorter(users).prepare()
    except graphlib.CycleError as error:
        yield "each of these includes the next: " + ", ".join(error.args[1])


@rule
def every_folder_has_a_row(tree):
    for file in tree.cpp():
        if file.folder not in table.ARROWS and not file.path.startswith(("tests/", "docs/")):
            yield f"{file.path}: its folder has no row in tests/tidy/table.py"


@rule
def folders_are_small(tree):
    for folder, files in sorted(collections.Counter(file.folder for file in tree.cpp()).items()):
        if files > table.FOLDER_FILES:
            yield f"{folder}: {files} source files; {table.FOLDER_FILES} is the most"


@rule
def includes_are_full_paths(tree):
    for file in tree.cpp():
        for line, quote, target in cpp.includes(file.text):
            if quote == '"' and (not ours(target) or ".." in target):
                yield f"{file.path}:{line}: not the header's path from the root: {target}"
            if quote == "<" and ours(target) and target in tree.by_path:
                yield f"{file.path}:{line}: our headers stand in quotes: {target}"


@rule
def own_header_first_ours_last(tree):
    for file in tree.cpp():
        found = [(quote, target) for _, quote, target in cpp.includes(file.text)]
        own = own_header(file.path, tree) or tested_header(file.path, found)
        if own and ('"', own) in found and found[0] != ('"', own):
            yield f"{file.path}: its own header {own} is to be its first include"
        rest = [quote for quote, target in found if target != own]
        if rest != sorted(rest, reverse=True):
            yield f"{file.path}: <...> stands before our own headers"


def tested_header(path, found):
    """The header of that name which a test includes first, whatever folder it is from."""
    if not path.startswith("tests/") or not found:
        return None
    quote, target = found[0]
    name = os.path.basename(path).removesuffix("_test.cc") + ".h"
    return target if quote == '"' and os.path.basename(target) == name else None


def own_header(path, tree):
    """The header that a source file implements or a unit test is about."""
    stem, ending = os.path.splitext(path)
    if ending != ".cc":
        return None
    name = re.sub(r"^tests/unit/", "", stem).removesuffix("_test")
    for candidate in (stem, name, "base/" + name, "node/" + name, "node/ports/" + name):
        if candidate + ".h" in tree.by_path:
            return candidate + ".h"
    return None


IMPURE_HEADERS = re.compile(
    r"<(?:thread|mutex|shared_mutex|condition_variable|atomic|future|stop_token|semaphore|barrier"
    r"|latch|random|ctime|time\.h|fstream|filesystem|iostream|cstdio|stdio\.h|unistd\.h|fcntl\.h"
    r"|uv\.h|lmdb\.h|netdb\.h|poll\.h|pthread\.h|sys/[^>]+|arpa/[^>]+|netinet/[^>]+)>")
IMPURE_WORDS = re.compile(
    r"\b(?:(?:system|steady|high_resolution|utc)_clock|random_device|s?rand|getrandom|getentropy"
    r"|gettimeofday|clock_gettime|thread_local|getenv|pthread_\w+|this_thread|jthread)\b"
    r"|\bstd::(?:thread|async|atomic\w*|mutex|time|clock)\b|(?<![\w.>:])(?:time|clock|socket)\s*\(")


@rule
def pure_code_only_decides(tree):
    for file in tree.cpp():
        if not is_pure(file.path):
            continue
        for line, _, target in cpp.includes(file.text):
            if IMPURE_HEADERS.fullmatch(f"<{target}>"):
                yield f"{file.path}:{line}: pure code includes <{target}>"
        for where, word in matches(file, file.code, IMPURE_WORDS):
            yield f"{where}: pure code uses {word}"


UNORDERED = re.compile(r"\bunordered_(?:multi)?(?:map|set)\s*<")
UNORDERED_ALIAS = re.compile(r"\busing\s+(\w+)\s*=\s*(?:std::)?unordered_")


@rule
def pure_code_never_iterates_unordered(tree):
    pure = [file for file in tree.cpp() if is_pure(file.path)]
    for subject in sorted({subject_of(file.path) for file in pure}):
        files = [file for file in pure if subject_of(file.path) == subject]
        names = {name for file in files for name in unordered_names(file.code)}
        for file in files:
            for where, name in unordered_iterations(file, names):
                yield f"{where}: the order of {name} differs between runs; use std::map or sort"


def unordered_names(code):
    """Variables, members and functions whose type is an unordered container, or an alias of one."""
    for match in UNORDERED.finditer(code):
        yield from declared_after(code, closing(code, match.end()))
    for alias in UNORDERED_ALIAS.findall(code):
        for match in re.finditer(rf"\b{alias}\b", code):
            yield from declared_after(code, match.end())


def declared_after(code, at):
    name = re.match(r"[\s&*]*(?:const\s+)?([A-Za-z_]\w*)\s*[;={(,):]", code[at:])
    if name:
        yield name.group(1)


def closing(code, at):
    """Returns the position after the > that closes the open list of template arguments."""
    depth = 1
    while at < len(code) and depth > 0:
        depth += {"<": 1, ">": -1}.get(code[at], 0)
        at += 1
    return at


def unordered_iterations(file, names):
    if re.search(r"\bfor\s*\([^;)]*:\s*(?:std::)?unordered_", file.code):
        yield file.path, "a temporary"
    for name in sorted(names):
        over = rf"\bfor\s*\([^;{{}}]*?[^:]:\s*[\w.\->*]*\b{name}\b(?:\(\))?\s*\)" \
               rf"|\b{name}\b(?:\(\))?(?:\.|->)c?r?begin\s*\(" \
               rf"|\b(?:begin|all_of|any_of|for_each|copy)\s*\(\s*{name}\b"
        for where, _ in matches(file, file.code, over):
            yield where, name


@rule
def files_are_small(tree):
    for file in tree.files:
        if file.is_code and len(file.lines) > table.FILE_LINES:
            yield f"{file.path}: {len(file.lines)} lines; {table.FILE_LINES} is the most"


@rule
def lines_fit(tree):
    """Checks the files that clang-format does not format."""
    for file in tree.files:
        if not (file.is_script or file.path.endswith(".py")):
            continue
        for number, line in enumerate(file.lines, 1):
            if len(line) > table.LINE_COLUMNS:
                yield f"{file.path}:{number}: {len(line)} columns; {table.LINE_COLUMNS} is the most"


@rule
def exceptions_are_needed(tree):
    for path, reason in table.HEAVY_EXCEPTIONS.items():
        if path not in tree.by_path or len(reason) < 10:
            yield f"{path}: HEAVY_EXCEPTIONS names it without need or reason"


@rule
def functions_are_small(tree):
    for file in tree.files:
        if file.is_cpp:
            sizes = [(first, lines) for first, lines, _ in cpp.functions(file.code)]
        elif file.path.endswith(".py"):
            sizes = [(node.lineno, node.end_lineno - node.lineno + 1)
                     for node in ast.walk(ast.parse(file.text))
                     if isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef))]
        else:
            continue
        for first, lines in sizes:
            if lines > table.FUNCTION_LINES:
                yield f"{file.path}:{first}: a function of {lines} lines; " \
                      f"{table.FUNCTION_LINES} is the most"


@rule
def classes_have_few_members(tree):
    for file in tree.files:
        if not file.is_cpp:
            continue
        for line, name, members in cpp.classes(file.code):
            most = table.CLASS_MEMBERS
            if members > most:
                yield f"{file.path}:{line}: {name} has {members} members; {most} is the most: " \
                      "split it by job"


@rule
def headers_have_pragma_once(tree):
    for file in tree.files:
        words = cpp.without_comments(file.text).split()
        if file.is_header and words[:2] != ["#pragma", "once"]:
            yield f"{file.path}:1: a header begins with #pragma once"


@rule
def headers_stay_light(tree):
    for file in tree.files:
        if not file.is_header or file.path in table.HEAVY_EXCEPTIONS:
            continue
        for line, _, target in cpp.includes(file.text):
            if target.startswith(table.HEAVY_HEADERS):
                yield f"{file.path}:{line}: {target} is heavy: include it in a .cc file"


OPENED = re.compile(r"\busing\s+namespace\b(?!\s+[\w:]*literals\b)")


@rule
def headers_open_no_namespace(tree):
    for file in tree.files:
        if file.is_header:
            for where, word in matches(file, file.code, OPENED):
                yield f"{where}: {word} in a header"


@rule
def check_instead_of_assert(tree):
    for file in tree.cpp():
        for where, _ in matches(file, file.code, r"(?<![\w.])assert\s*\("):
            yield f"{where}: check() of base/check.h stays on in every build; assert does not"


@rule
def lifetimes_have_one_guard(tree):
    for file in tree.cpp():
        if not is_test(file.path) and file.path != "base/lifeline.h":
            for where, word in matches(file, file.code, r"\b(?:shared|weak)_ptr<bool>"):
                yield f"{where}: {word}: guard callbacks with Lifeline of base/lifeline.h"


RETIRED = {form: better for forms, better in table.RETIRED_WORDS.items() for form in forms}
MAY_BE_RETIRED = re.compile("|".join(RETIRED), re.I)
WORD_OF_NAME = re.compile(r"[A-Z]?[a-z]+|[A-Z]+(?![a-z])")


@rule
def new_names_use_the_fields_words(tree):
    listed = tree.by_path.get(table.OLD_NAMES)
    old = set(listed.lines if listed else ())
    found = {}
    for file in tree.files:
        for line, name in names_in(file):
            if word := retired_word_of(name):
                found.setdefault(name, (f"{file.path}:{line}", word))
    for name, (where, word) in found.items():
        if name not in old:
            yield f"{where}: {name} is a new name with '{word}': say {RETIRED[word]}"
    for name in sorted(old - found.keys()):
        yield f"{table.OLD_NAMES}: {name} no longer occurs: remove its line"


def names_in(file: File) -> Iterator[tuple[int, str]]:
    """Yields the line and name of each identifier that may contain a retired word."""
    is_python = file.path.endswith(".py") or (file.is_script and "python" in file.lines[0])
    if not file.is_code or not MAY_BE_RETIRED.search(file.text):
        return
    if is_python:
        for node in ast.walk(ast.parse(file.text)):
            for field in ("id", "name", "attr", "arg", "asname"):
                if isinstance(name := getattr(node, field, None), str):
                    yield node.lineno, name
    elif file.is_cpp or file.path.endswith(".fbs"):
        for number, line in enumerate(file.code.split("\n"), 1):
            if MAY_BE_RETIRED.search(line):
                yield from ((number, name) for name in re.findall(r"\w+", line))


def retired_word_of(name: str) -> str | None:
    """Returns the first retired word of a name. The verb "look up" is not retired."""
    words = " ".join(WORD_OF_NAME.findall(name)).lower()
    words = re.sub(r"\blook\w* up\b", "", words)
    return next((word for word in words.split() if word in RETIRED), None)


MESSAGE_READ = re.compile(
    r"(?:\.|->)message\s*(?:[=!]=|\)?\.(?:r?find|contains|starts_with|ends_with|compare)\()"
    r"|[=!]=\s*(?:[\w*]|\.|->|\(\))+(?:\.|->)message\b(?![.(-])"
    r"|&Error::message\b")


@rule
def nothing_branches_on_a_message(tree):
    for file in tree.cpp():
        if not is_test(file.path) and file.path not in table.MESSAGE_READERS:
            for where, word in matches(file, file.code, MESSAGE_READ):
                yield f"{where}: {word}: a message may change; give the error an ErrorReason"


# These patterns are written so that they do not match this file.
UNFINISHED = re.compile(r"\b(?:TO" r"DO|FIX" r"ME|XX" r"X|HA" r"CK)\b")
ELSEWHERE = re.compile(
    r"(?<![\w&/#(])#\d{1,5}\b(?![-\w])" r"|\b[Ii]ssues? #?\d+\b" r"|(?<![\w.-])/wo" r"rk/"
    r"|/tmp/coter" r"ie/" r"|\b[Pp]ull request #?\d+")


@rule
def nothing_is_left_unfinished(tree):
    for file in text_for_people(tree):
        for where, word in matches(file, file.text, UNFINISHED):
            yield f"{where}: {word}"


@rule
def nothing_points_elsewhere(tree):
    for file in text_for_people(tree):
        for where, word in matches(file, file.text, ELSEWHERE):
            yield f"{where}: '{word}' means nothing to somebody who has only this repository"


def text_for_people(tree):
    return [file for file in tree.files
            if "/corpus/" not in file.path and not file.path.startswith("tests/tidy/")
            and file.path != "LICENSE" and not file.path.endswith((".svg", ".css", ".html"))]


@rule
def no_big_files(tree):
    for path, size in sorted(tree.sizes.items()):
        if size > table.FILE_BYTES:
            yield f"{path}: {size} bytes; {table.FILE_BYTES} is the most that is kept in git"


@rule
def scripts_are_executable(tree):
    for file in tree.files:
        if file.is_script and not file.executable:
            yield f"{file.path}: it begins with #! and is not executable"
        if file.executable and not file.is_script:
            yield f"{file.path}: it is executable and does not begin with #!"


@rule
def folders_have_a_readme(tree):
    product = {file.folder for file in tree.cpp() if not file.path.startswith(("tests/", "docs/"))}
    tests = {"/".join(file.path.split("/")[:2]) for file in tree.files
             if file.path.startswith("tests/") and file.path.count("/") >= 2 and file.is_code
             and not file.path.endswith("meson.build")}
    for folder in sorted(product | tests):
        if folder + "/README.md" not in tree.by_path:
            yield f"{folder}: it has no README.md"


LINK = re.compile(r"\[[^\]]*\]\(([^)\s]+)\)")


@rule
def links_resolve(tree):
    for file in tree.files:
        if not file.path.endswith(".md"):
            continue
        text = re.sub(r"```.*?```", lambda block: "\n" * block.group().count("\n"), file.text,
                      flags=re.S)
        for match in LINK.finditer(text):
            target = match.group(1)
            if re.match(r"[a-z]+:", target):
                continue
            path, _, anchor = target.partition("#")
            where = f"{file.path}:{text.count(chr(10), 0, match.start()) + 1}"
            there = os.path.normpath(os.path.join(file.folder, path)) if path else file.path
            if there not in tree.paths and there not in tree.folders:
                yield f"{where}: {target} is not there"
            elif anchor and anchor not in headings(tree.by_path.get(there)):
                yield f"{where}: {target} names no heading"


CITATION = re.compile(r'(docs/[\w/-]+\.md), (?:section |\\?")?([A-Z][\w\' -]*)')


@rule
def cited_sections_exist(tree):
    """Checks comments that name a page and, after a comma, one of its sections."""
    for file in tree.cpp():
        text = re.sub(r'"\n\s*"', "", re.sub(r"\n\s*//+", "", file.text))
        for path, cited in CITATION.findall(text):
            anchor = cited.lower().replace("'", "").replace(" ", "-") + "-"
            if not any(anchor.startswith(title + "-") or title.startswith(anchor)
                       for title in headings(tree.by_path.get(path))):
                yield f"{file.path}: {path} has no section {cited}"


def headings(file):
    """The anchors that GitHub makes of a page's headings."""
    titles = re.findall(r"^#+ +(.+?)\s*$", file.text, re.M) if file else []
    return {re.sub(r"[^\w\- ]", "", title.lower()).replace(" ", "-") for title in titles}


SLEEP = re.compile(r"\b(?:sleep_for|sleep_until|u?sleep|nanosleep)\s*\(")


@rule
def unit_tests_never_sleep(tree):
    for file in tree.cpp():
        if file.path.startswith(("tests/unit/", "tests/sim/", "tests/fuzz/")):
            for where, word in matches(file, file.code, SLEEP):
                yield f"{where}: {word}: wait for the event, on a clock that the test holds"


SKIPPED = re.compile(r"\bdoctest::(?:skip|may_fail|should_fail|expected_failures)\b")


@rule
def unit_tests_skip_nothing(tree):
    for file in tree.cpp():
        for where, word in matches(file, file.code, SKIPPED):
            yield f"{where}: {word}: a test passes or says in print why it was skipped"
