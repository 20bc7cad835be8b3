"""The completions for bash, zsh and fish, as installed: each shell offers what --help lists."""

import os
import re
import shutil
import subprocess
import tempfile
import unittest

BUILD = os.environ["COTERIE_BUILD"]
SOURCE = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
PROGRAMS = ["coterie", "cluster-admin", "coterie-bench", "coterie-node"]

# Each script prints what its shell offers for each line of standard input, after a line "== LINE".
BASH = """
source "$1/bash-completion/completions/coterie"
while IFS= read -r line; do
  echo "== $line"
  IFS=' ' read -ra COMP_WORDS <<< "$line"
  if [[ $line = *' ' ]]; then COMP_WORDS+=(''); fi
  COMP_CWORD=$((${#COMP_WORDS[@]} - 1))
  _coterie "${COMP_WORDS[0]}"
  printf '%s\\n' "${COMPREPLY[@]}"
done
"""
FISH = """
for file in $argv[1]/fish/vendor_completions.d/*.fish; source $file; end
while read --local line
  echo "== $line"
  complete -C "$line"
end
"""
# Completion proper needs a terminal: this shows what the function hands to zsh's _arguments.
ZSH = """
_arguments() {
  given=("$@")
  if [[ $1 = -C ]]; then state=argument line=($words[2]); fi
}
_describe() { : }
offer() { source $folder/zsh/site-functions/_coterie }
folder=$1
while IFS= read -r text; do
  print -r -- "== $text"
  words=(${=text}) service=$words[1]
  offer
  print -rl -- $given
done
"""


def run(command, text=""):
    done = subprocess.run(command, input=text, text=True, capture_output=True, check=False,
                          timeout=300)
    if done.returncode != 0 or done.stderr:
        raise AssertionError(f"{command[0]} ended with {done.returncode}: {done.stderr}")
    return done.stdout


def long_options(lines):
    """Returns the options that begin lines. In zsh they follow a list of exclusions."""
    found = (re.match(r"(?:\*|\([^)]*\))?(--[\w-]+)", line) for line in lines)
    return {option.group(1) for option in found if option}


class Completions(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = tempfile.mkdtemp(prefix="coterie-completions-")
        cls.addClassCleanup(shutil.rmtree, cls.folder)
        programs = [os.path.join(BUILD, name) for name in PROGRAMS]
        run([os.path.join(SOURCE, "packaging/completions/install"), cls.folder, *programs])

    def offers(self, lines):
        """Returns what each shell offers for each line, as lists of lines."""
        shells = {"bash": ["bash", "-uc", BASH, "bash"], "zsh": ["zsh", "-fc", ZSH, "zsh"],
                  "fish": ["fish", "--no-config", "-c", FISH]}
        out = {}
        for shell, command in shells.items():
            text = run([*command, self.folder], "".join(line + "\n" for line in lines))
            parts = text.split("== ")
            offered = (part.split("\n") for part in parts[1:])
            out[shell] = {first: [each for each in rest if each] for first, *rest in offered}
        return out

    def test_each_shell_offers_the_options_of_help_and_no_others(self):
        wanted = {}
        for name in PROGRAMS:
            program = os.path.join(BUILD, name)
            text = run([program, "--help"])
            listed = text.partition("Subcommands:\n")[2].partition("\n\n")[0]
            commands = re.findall(r"^  ([\w-]+)", listed, re.MULTILINE)
            for command in ["", *commands]:
                text = run([program, *filter(None, [command]), "--help"])
                line = " ".join(filter(None, [name, command, "--"]))
                wanted[line] = set(re.findall(r"^  (?:-\w,)?(--[\w-]+)", text, re.MULTILINE))
        self.assertGreater(len(wanted), 35)
        for shell, offered in self.offers(wanted).items():
            for line, options in wanted.items():
                # Without a command zsh is handed the program's own options.
                if shell == "zsh" and line.count(" ") == 1 and line != "coterie-node --":
                    continue
                self.assertEqual(long_options(offered[line]), options, (shell, line))

    def test_bash_and_fish_offer_commands_values_and_files(self):
        config = os.path.join(SOURCE, "configs/one.")
        wanted = {"coterie ": "get put delete add add-members remove-members set-fields "
                              "remove-fields expire persist find watch lock elect import export "
                              "compare changes analyze",
                  "coterie-bench p": "probe plot",
                  "coterie import --progress n": "none",
                  "coterie get --seed g": "",
                  "cluster-admin bucket ": "list create set empty delete fence",
                  "cluster-admin handoff p": "pause",
                  "cluster-admin ring --partition ": "",
                  "coterie-node --config " + config: config + "toml",
                  "coterie import " + config: config + "toml"}
        for shell, offered in self.offers(wanted).items():
            for line, words in wanted.items():
                if shell != "zsh":
                    self.assertEqual({each.split("\t")[0] for each in offered[line]},
                                     set(words.split()), (shell, line))


if __name__ == "__main__":
    unittest.main()
