"""Runs clang-tidy on the C++ files that changed. Its static analyzer checks only a sample.

Much of its time goes into the headers of libraries. So the sources of one target are joined into
one text, a bundle, and share that work. They are joined and not included, because several checks
look only at the main file."""

import bisect
import functools
import hashlib
import os
import re
import subprocess

from . import lint_mark
from .lint import LIMIT_S, compile_commands, files
from .marks import read
from .programs import run_limited
from .tally import say

BUNDLE_FILES = 16
FILE_S, ANALYZED_FILE_S = 2, 10  # about so many CPU seconds
TIDY = ["clang-tidy-19", "--quiet", "--warnings-as-errors=*",
        "--config-file=" + os.path.abspath(".clang-tidy")]
WITHOUT_ANALYZER = "--checks=-clang-analyzer-*"
USUAL_HEADERS = ("-include", os.path.join(os.path.dirname(os.path.abspath(__file__)),
                                          "usual_headers"))


def check(build, options, lanes, changed, commit):
    """Checks the changed files. Without the commit of a mark, or with --analyze, the analyzer
    checks all of them, too. Returns a text that says what ran, or None if it failed."""
    sources, tally = compile_commands(build), lanes.tally
    names = lint_mark.sources_for(changed, files(".cc"))
    is_sampled = commit and not options.analyze
    analyzed = lint_mark.sample(names, changed, commit) if is_sampled else set(names)
    ran = f"{TIDY[0]} on {len(names)} files, with its analyzer on {len(analyzed)}"
    if len(analyzed) < len(names):
        ran += f" (for the others, run ./check --stage house --analyze {commit[:8]})"
    say(f"  running {ran}")
    flags = {name: flags_of(sources[name]) for name in names if name in sources}
    work = [(bundle, TIDY) for bundle in bundles(sorted(analyzed), flags)] + \
        [(bundle, [*TIDY, WITHOUT_ANALYZER])
         for bundle in bundles([name for name in names if name not in analyzed], flags)]
    running = [lanes.compute(functools.partial(check_bundle, build, bundle, tidy,
                                               flags.get(bundle[0])),
                             len(bundle) * (ANALYZED_FILE_S if tidy is TIDY else FILE_S))
               for bundle, tidy in work]
    bad = [problem for future in running for problem in future.result()]
    for bundle, output in bad:
        tally.fail(f"house: clang-tidy {' '.join(bundle)}", "it warns", output,
                   f"clang-tidy-19 -p {build.directory} FILE")
    clean = len(names) - sum(len(bundle) for bundle, _ in bad)
    if clean or not bad:
        tally.ok("house: clang-tidy", f"{clean} of {len(names)} files are clean")
    return None if bad else ran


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


def check_bundle(build, names, tidy, flags):
    """Returns a list of (files, their problems). A clean result is kept until any input changes."""
    if flags is None:  # clang-tidy then takes the flags of a file near it
        output, exit_code, _ = run_limited([*tidy, "--extra-arg=-Wno-error", "-p", build.directory,
                                            *names], build.environment(), ".", LIMIT_S)
        return [(names, output or f"exit code {exit_code}")] if exit_code else []
    directory = os.path.abspath(build.directory)
    path = os.path.join(directory, "clang-tidy", names[0])
    os.makedirs(os.path.dirname(path), exist_ok=True)
    texts = [read(name) + "\n" for name in names]
    with open(path, "w", encoding="utf-8") as file:
        file.write("".join(texts))
    stamp = path + ".clean"
    key = fingerprint(directory, flags, path)
    key = key and f"{key} {WITHOUT_ANALYZER in tidy}"
    if key and os.path.exists(stamp) and read(stamp) == key:
        return []
    # The builds judge the compiler's warnings. Joined files would get false ones.
    command = [*tidy, path, "--", "-working-directory", directory, *flags, "-Wno-error"]
    output, exit_code, _ = run_limited(command, build.environment(), ".", LIMIT_S * 2,
                                       f"house: clang-tidy from {names[0]}", yields=True)
    if exit_code == 0:
        with open(stamp, "w", encoding="utf-8") as file:
            file.write(key)
        return []
    if len(names) > 1 and "[clang-diagnostic-error]" in output:  # perhaps their names collide
        return [problem for name in names for problem in check_bundle(build, [name], tidy, flags)]
    # The check of includes takes these headers for granted, so their lack is no fault here either.
    if "[clang-diagnostic-error]" in output and flags[-2:] != USUAL_HEADERS:
        return check_bundle(build, names, tidy, flags + USUAL_HEADERS)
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
    everything = done.stdout + (read(".clang-tidy") + " ".join(flags)).encode()
    return hashlib.sha256(everything).hexdigest()
