"""House rules on all files, layout, and files that compile alone."""

import json
import os
import re
import shlex
import shutil
import subprocess
import sys

from tests.tidy import tree

from . import includes
from .build import WITH_HEADERS
from .counting import count, describe
from .lint_mark import MARK
from .programs import run_limited
from .tally import Counts

LIMIT_S = 900
# Other versions lay out the same code differently. Debian 13 does not have this one.
FORMATTER = "clang-format-14"


def files(*endings):
    """Returns existing files that git tracks or could add."""
    return [name for name in tree.paths_of_repository() if name.endswith(endings)]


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


def files_alone(build, options, tally, commit):
    """Compiles files alone, which shows missing includes: those that a change since the commit has
    put at risk. Without a commit, it compiles all headers; the builds of the long check compile
    each source alone. Returns a text that says what ran, or None if it failed."""
    sources = compile_commands(build)
    changed = MARK.differing(commit) if commit else set(files(".h"))
    names = includes.at_risk(files(".cc", ".h"), changed, commit) if commit else sorted(changed)
    names = includes.without_covered_headers(names)
    lines = ["rule alone", "  command = $compile -MD -MF $out.d -MT $out -o $out && touch $out",
             "  depfile = $out.d", "  deps = gcc", "  description = $in"]
    for name in names:
        has_source = name.rpartition(".")[0] + ".cc" in sources
        compile_line = syntax_only(build, sources.get(name) or nearest(name, sources), name,
                                   is_thorough=not commit or (name in changed and not has_source))
        lines += [f"build {name}.alone: alone {os.path.abspath(name)}",
                  f"  compile = {compile_line.replace('$', '$$')}"]
    directory = os.path.join(build.directory, "alone")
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
        tally.ok("house: files compile alone", f"{len(names)} files")
    else:
        tally.fail("house: files compile alone", "some do not", problem, f"ninja -C {directory}")
    return f"{len(names)} files compiled alone" if problem is None else None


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


def syntax_only(build, arguments, name, is_thorough):
    """Returns the command that checks one file. Unless it is thorough, it gives no warnings, and
    takes the usual headers of libraries from a precompiled header."""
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
    if not is_thorough:  # without these options, all targets share one precompiled header
        kept = [WITH_HEADERS, *(word for word in kept if not re.match("-O|-fPIC|-pthread", word)),
                "-w", "-c"]
    return shlex.join([*kept, "-fsyntax-only", "-x", "c++", "-include", os.path.abspath(name),
                       "/dev/null"])
