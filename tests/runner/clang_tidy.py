"""Runs clang-tidy on the C++ files that changed, and on a few others.

Most of its time goes into the headers of libraries. So the sources of one target are joined into
one text, a bundle, and share that work. They are joined and not included, because several checks
look only at the main file."""

import bisect
import concurrent.futures
import hashlib
import os
import re
import subprocess

from . import lint_mark
from .lint import LIMIT_S, compile_commands, files
from .programs import run_limited
from .tally import say

BUNDLE_FILES = 16
TIDY = ["clang-tidy-19", "--quiet", "--warnings-as-errors=*",
        "--config-file=" + os.path.abspath(".clang-tidy")]


def check(build, options, tally, may_advance=True):
    sources = compile_commands(build)
    try:
        changed = set(files(".cc", ".h")) if options.long else lint_mark.changed_files()
    except lint_mark.UnknownMark as error:
        tally.fail("house: clang-tidy", "it cannot tell what changed", str(error))
        return
    names = lint_mark.sources_for(changed, files(".cc"))
    if not options.long:
        sample = lint_mark.sample()
        say(f"  clang-tidy checks {len(names)} changed files, and again {', '.join(sample)}")
        names = sorted({*names, *sample})
    flags = {name: flags_of(sources[name]) for name in names if name in sources}
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        results = pool.map(lambda bundle: check_bundle(build, bundle, flags.get(bundle[0])),
                           bundles(names, flags))
        bad = [problem for problems in results for problem in problems]
    for bundle, output in bad:
        tally.fail(f"house: clang-tidy {' '.join(bundle)}", "it warns", output,
                   f"clang-tidy-19 -p {build.directory} FILE")
    clean = len(names) - sum(len(bundle) for bundle, _ in bad)
    if clean:
        tally.ok("house: clang-tidy", f"{clean} of {len(names)} files are clean")
    if changed and may_advance and not bad and lint_mark.advance():
        say(f"  {lint_mark.MARK} now names this commit. Commit it, to spare the next run the work.")


def flags_of(command):
    """Returns a compile command without its programs, its source file and its outputs."""
    flags = [argument for argument in command[:-1] if argument not in ("ccache", "-c", "-MD")][1:]
    for option in ("-o", "-MF", "-MQ"):
        if option in flags:
            at = flags.index(option)
            del flags[at:at + 2]
    return tuple(flags)


def bundles(names, flags):
    """Groups the files that have the same flags, longest bundles first. A file without flags, which
    no target compiles, stays alone."""
    groups = {}
    for name in names:
        groups.setdefault(flags.get(name, name), []).append(name)
    cut = [group[at:at + BUNDLE_FILES] for group in groups.values()
           for at in range(0, len(group), BUNDLE_FILES)]
    return sorted(cut, key=len, reverse=True)


def check_bundle(build, names, flags):
    """Returns a list of (files, their problems). A clean result is kept until any input changes."""
    if flags is None:  # clang-tidy then takes the flags of a file near it
        output, exit_code, _ = run_limited([*TIDY, "-p", build.directory, *names],
                                           build.environment(), ".", LIMIT_S)
        return [(names, output or f"exit code {exit_code}")] if exit_code else []
    directory = os.path.abspath(build.directory)
    path = os.path.join(directory, "clang-tidy", names[0])
    os.makedirs(os.path.dirname(path), exist_ok=True)
    texts = [lint_mark.read(name) + "\n" for name in names]
    with open(path, "w", encoding="utf-8") as file:
        file.write("".join(texts))
    stamp = path + ".clean"
    key = fingerprint(directory, flags, path)
    if key and os.path.exists(stamp) and lint_mark.read(stamp) == key:
        return []
    command = [*TIDY, path, "--", "-working-directory", directory, *flags, "-Wno-shadow"]
    output, exit_code, _ = run_limited(command, build.environment(), ".", LIMIT_S * 2,
                                       f"house: clang-tidy from {names[0]}", yields=True)
    if exit_code == 0:
        with open(stamp, "w", encoding="utf-8") as file:
            file.write(key)
        return []
    if len(names) > 1 and "[clang-diagnostic-error]" in output:  # perhaps their names collide
        return [problem for name in names for problem in check_bundle(build, [name], flags)]
    return [(names, with_real_places(output, path, names, texts) or f"exit code {exit_code}")]


def with_real_places(output, path, names, texts):
    """Replaces each place in the bundle `path` with the file and line that it came from."""
    lines_before = [0]
    for text in texts:
        lines_before.append(lines_before[-1] + text.count("\n"))

    def real_place(match):
        line = int(match[1])
        index = min(bisect.bisect_left(lines_before, line), len(names)) - 1
        return f"{names[index]}:{line - lines_before[index]}"

    return re.sub(re.escape(path) + r":(\d+)", real_place, output)


def fingerprint(directory, flags, path):
    """Returns a hash of all that clang-tidy depends on: the preprocessed file, flags and checks."""
    done = subprocess.run(["clang++-19", *flags, "-E", "-P", "-C", path], cwd=directory,
                          stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
    if done.returncode != 0:
        return ""
    everything = done.stdout + (lint_mark.read(".clang-tidy") + " ".join(flags)).encode()
    return hashlib.sha256(everything).hexdigest()
