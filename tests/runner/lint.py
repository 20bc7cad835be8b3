"""House rules on all files, layout, and self-contained headers."""

import json
import os
import re
import shlex
import shutil
import subprocess
import sys

from .counting import count, describe
from .lint_mark import git, reached_by_changes
from .programs import run_limited
from .tally import Counts

LIMIT_S = 900
# Other versions lay out the same code differently. Debian 13 does not have this one.
FORMATTER = "clang-format-14"


def files(*endings):
    """Returns existing files that git tracks or could add."""
    names = git("ls-files", "-z", "--cached", "--others", "--exclude-standard").split("\0")
    return sorted(name for name in set(names) if name.endswith(endings) and os.path.exists(name))


def house_rules(tally):
    for module in ("tests.runner.selftest", "tests.tidy.selftest", "tests.tidy"):
        command = [sys.executable, "-m", module]
        output, exit_code, seconds = run_limited(command, os.environ, ".", LIMIT_S)
        counts, why = count(output, exit_code)
        tally.add(f"house: {module}", counts, describe(counts, why, seconds), output,
                  "python3 -m " + module)


def clang_format(tally):
    if not shutil.which(FORMATTER):
        reason = f"the layout is that of {FORMATTER}, which this system does not have"
        tally.add("house: clang-format", Counts(skips=[reason]), "not run")
        return
    names = files(".cc", ".h")
    done = subprocess.run([FORMATTER, "--dry-run", "-Werror", *names], text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    again = f"{FORMATTER} -i FILE"
    if done.returncode == 0:
        tally.ok("house: clang-format", f"{len(names)} files")
    else:
        tally.fail("house: clang-format", "files are laid out differently", done.stdout, again)


def compile_commands(build):
    """Maps each source file, relative to the root, to the arguments with which it is compiled.
    If tests compile a file again, for a fuzzer, the product's arguments count."""
    with open(os.path.join(build.directory, "compile_commands.json")) as file:
        entries = json.load(file)
    top = os.getcwd()
    return {os.path.relpath(os.path.realpath(os.path.join(entry["directory"], entry["file"])), top):
            shlex.split(entry["command"]) for entry in reversed(entries)}


def everything_is_compiled(build, tally):
    """Checks that a target names each source file. Otherwise a test in it would never run."""
    sources = compile_commands(build)
    elsewhere = {"tests/fuzz/replay_main.cc"}  # libFuzzer's build has libFuzzer's main
    missing = [name for name in files(".cc") if name not in sources and name not in elsewhere]
    if missing:
        tally.fail("house: every source is compiled", "no target names these", "\n".join(missing))
    else:
        tally.ok("house: every source is compiled", f"{len(sources)} files")


def headers(build, options, tally):
    """Checks that every header compiles alone, with the flags of a source file near it. A header
    that has its own source file is checked with that file, which includes it first. Only the long
    check repeats this for headers that no change has reached. Returns True if all is well."""
    sources = compile_commands(build)
    names = [name for name in files(".h") if name.removesuffix(".h") + ".cc" not in sources]
    if not options.long:
        names = reached_by_changes(names)
    lines = ["rule header", "  command = $compile -MD -MF $out.d -MT $out && touch $out",
             "  depfile = $out.d", "  deps = gcc", "  description = $in"]
    for name in names:
        compile_line = syntax_only(build, nearest(name, sources), name)
        lines += [f"build {name}.alone: header {os.path.abspath(name)}",
                  f"  compile = {compile_line.replace('$', '$$')}"]
    directory = os.path.join(build.directory, "headers")
    os.makedirs(directory, exist_ok=True)
    for folder in {os.path.dirname(name) for name in names}:
        os.makedirs(os.path.join(directory, folder), exist_ok=True)
    with open(os.path.join(directory, "build.ninja"), "w") as file:
        file.write("\n".join(lines) + "\n")
    # Headers may include files that flatc generates.
    problem = build.compile(generated_headers(build), options.jobs)
    if problem is None and names:
        problem = build.run(["ninja", "-C", directory, f"-j{options.jobs}", "-k0"])
    if problem is None:
        tally.ok("house: headers compile alone", f"{len(names)} files")
    else:
        tally.fail("house: headers compile alone", "some do not", problem, f"ninja -C {directory}")
    return problem is None


def generated_headers(build):
    names = {file for target in build.introspect("targets") for file in target["filename"]
             if target["type"] == "custom" and file.endswith(".h")}
    top = os.path.realpath(build.directory)
    return sorted(os.path.relpath(os.path.realpath(name), top) for name in names) or ["build.ninja"]


def nearest(name, sources):
    """Returns the flags of the source file whose path is most like the header's."""
    def shared(source):
        return len(os.path.commonprefix([name, source])), source
    return sources[max(sources, key=shared)]


def syntax_only(build, arguments, name):
    kept = []
    skip = False
    for argument in arguments:
        if skip or argument in ("-c", "-MD") or argument.startswith("-fsanitize"):
            skip = False
        elif argument in ("-o", "-MF", "-MQ"):
            skip = True
        else:
            kept.append(argument)
    kept = kept[:-1]  # the source file
    directory = os.path.abspath(build.directory)
    kept = [re.sub(r"^(-I|-isystem)(?!/)(?=.)", rf"\1{directory}/", argument) for argument in kept]
    kept = [argument for argument in kept if argument != "ccache"]
    return shlex.join([*kept, "-fsyntax-only", "-x", "c++", "-include", os.path.abspath(name),
                       "/dev/null"])
