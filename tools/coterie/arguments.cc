#include "tools/coterie/arguments.h"

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <optional>
#include <string>
#include <utility>
#include <vector>

// CLI11 is slow to compile, so only the files that declare options include it.
#include <CLI/CLI.hpp>

#include "base/env/version.h"
#include "base/text/base64.h"
#include "base/wire/precheck.h"
#include "base/wire/snapshot_limits.h"
#include "tools/cli/command_line.h"
#include "tools/cli/profile.h"
#include "tools/cli/quorum_option.h"
#include "tools/cli/seed_list.h"
#include "tools/coterie/exit_codes.h"
#include "tools/coterie/file_options.h"
#include "tools/coterie/files/key_text.h"

namespace coterie::tool {
namespace {

using namespace std::chrono_literals;

constexpr const char* intro =
    "Reads and writes the records of a Coterie cluster.\n\n"
    "Examples:\n"
    "  coterie put greeting hello\n"
    "  coterie get greeting\n"
    "  coterie import --bucket words words.tsv\n"
    "  coterie export --bucket words > words.tsv";

constexpr const char* formats_help =
    "A TSV line is key TAB value, or key TAB sort key TAB value. Inside a field, \\t means a tab, "
    "\\n "
    "a line feed, \\r a carriage return and \\\\ a backslash.\n\n"
    "A JSON line is {\"key\":\"..\",\"value\":\"..\"}, and may have a \"sort_key\". A field that "
    "is not "
    "UTF-8 is called \"key_base64\", \"sort_key_base64\" or \"value_base64\". \"expires_ms\" is "
    "the "
    "time when the value expires, in milliseconds since 1970. TSV has no such field.\n\n"
    "A counter, set or map of a merging bucket has a \"type\", and in TSV a fourth field such as "
    "merge:set.";

/// The options as the user typed them. They are validated once the whole command line is parsed.
struct Raw {
  std::vector<std::string> seeds;
  std::string profile;
  std::string r;
  std::string w;
  std::optional<std::string> context;
  std::string format;
  RawFileOptions file;
  bool is_sloppy = false;
  bool is_strict = false;
  std::string progress = "auto";
  bool prints_keys = false;
  bool counts = false;
  std::vector<std::string> index_and_values;
};

Result<ProgressMode> parse_progress(const std::string& text) {
  if (text == "none") return ProgressMode::none;
  if (text == "bar") return ProgressMode::bar;
  if (text == "lines") return ProgressMode::lines;
  return isatty(STDERR_FILENO) != 0 ? ProgressMode::bar : ProgressMode::none;
}

/// Sets the seeds and the log-in, from the options, the environment and the profile.
Result<void> interpret_cluster(const Raw& raw, Arguments& out) {
  std::string list;
  for (const auto& seed : raw.seeds) list += seed + ",";
  const auto typed = split_seeds(list);
  if (typed.empty() && !list.empty()) return fail(ErrorCode::invalid_argument, "--seed is empty");
  const auto profile = chosen_profile(raw.profile);
  if (!profile) return std::unexpected(profile.error());
  const auto seeds = apply_profile(*profile, NodePort::client, typed, out.access);
  if (!seeds) return std::unexpected(seeds.error());
  out.has_usual_seeds = seeds->empty();
  if (!seeds->empty()) out.seeds = *seeds;
  auto done = complete_access(out.access);
  for (const auto& seed : out.seeds) {
    if (done) done = check_client_port(out.access, seed);
  }
  return done;
}

/// Checks the bounds of a `delete`. A bound that is missing by mistake would delete too much.
Result<void> interpret_removal(const CLI::App& command, const std::vector<std::string>& words,
                               Arguments& out) {
  for (const auto& [name, value] :
       {std::pair("--from", out.sort_key), std::pair("--to", out.sort_key_to),
        std::pair("--prefix", out.sort_key_prefix)}) {
    if (command.count(name) == 0) continue;
    out.removes_range = true;
    // After an unset variable without quotation marks, the next option becomes the value.
    const bool is_like_option =
        value.starts_with("--") ||
        (value.starts_with('-') && command.get_option_no_throw(value.substr(0, 2)) != nullptr);
    const std::string joined = std::string(name) + "=";
    if (value.empty() || (is_like_option && std::ranges::count(words, joined + value) == 0)) {
      return fail(
          ErrorCode::invalid_argument,
          std::string(name) +
              " has no value; is a variable of the shell unset? To delete "
              "all records of the key, use --all. For a bound that looks like an option, write " +
              joined + "VALUE");
    }
  }
  if (out.sort_key_to.empty() || out.sort_key < out.sort_key_to) return {};
  const bool has_ordered_numbers = numeric_sort_key(out.sort_key).value_or(out.sort_key) <
                                   numeric_sort_key(out.sort_key_to).value_or(out.sort_key_to);
  return fail(ErrorCode::invalid_argument,
              std::string("the range is empty: --from must be lower than --to") +
                  (has_ordered_numbers ? ". Sort keys compare as texts, not as numbers. If they "
                                         "were imported with --numeric-sort, add that option"
                                       : ""));
}

/// Gives the typed sort key and bounds the form that `import --numeric-sort` stores.
Result<void> pad_sort_keys(Arguments& out) {
  for (Bytes* each : {&out.sort_key, &out.sort_key_to, &out.sort_key_prefix}) {
    auto padded = numeric_sort_key(*each);
    if (!padded) return std::unexpected(padded.error());
    *each = *std::move(padded);
  }
  return {};
}

Result<void> interpret_files(const Raw& raw, Arguments& out) {
  if (auto good = interpret_file_options(raw.file, out.file); !good) return good;
  const bool collects = out.collecting.follows || out.file.path.starts_with("kafka://");
  if (out.collecting.follows && !out.more_files.empty()) {
    return fail(ErrorCode::invalid_argument,
                "To follow several files, give one pattern in quotation marks: 'logs/*.log' or "
                "'{a,b}.log'");
  }
  if (!collects || (!out.file.has_dump_options() && out.more_files.empty())) return {};
  return fail(ErrorCode::invalid_argument,
              std::string(dump_options) + " do not work with --follow or kafka://");
}

Result<void> interpret_export(const Raw& raw, Arguments& out) {
  if (raw.prints_keys) out.shape = client::RangeShape::keys;
  if (raw.counts) out.shape = client::RangeShape::count;
  if (raw.format != "rdb" || (out.shape == client::RangeShape::records && out.limit == 0))
    return {};
  return fail(ErrorCode::invalid_argument,
              "--format rdb exports whole databases; leave out --keys-only, --count and --limit");
}

Result<void> interpret_find(const CLI::App& command, const Raw& raw, Arguments& out) {
  if (command.count("--key") != 0 && out.key.empty()) {
    return fail(ErrorCode::invalid_argument, "--key is empty");
  }
  out.query.index = raw.index_and_values.front();
  for (std::size_t i = 1; i < raw.index_and_values.size(); ++i) {
    const std::string& word = raw.index_and_values[i];
    out.query.equal.push_back(word == "null" && command.count("--null") != 0
                                  ? client::QueryValue::null()
                                  : client::QueryValue::word(word));
  }
  if (command.count("--null") != 0 &&
      std::ranges::count(out.query.equal, client::QueryValue::null()) == 0) {
    return fail(ErrorCode::invalid_argument,
                "--null needs the word null among the values, as in: by_customer ann null --null");
  }
  return {};
}

Result<void> interpret(const Raw& raw, Arguments& out) {
  const auto r = parse_quorum(raw.r);
  if (!r) return std::unexpected(r.error());
  const auto w = parse_quorum(raw.w);
  if (!w) return std::unexpected(w.error());
  if (auto good = interpret_cluster(raw, out); !good) return good;
  out.r = *r;
  out.w = *w;
  if (raw.is_sloppy && raw.is_strict) {
    return fail(ErrorCode::invalid_argument, "give --sloppy or --strict, not both");
  }
  if (raw.is_sloppy) out.sloppy = client::Sloppy::yes;
  if (raw.is_strict) out.sloppy = client::Sloppy::no;
  out.progress = *parse_progress(raw.progress);
  if (raw.format == "tsv") out.format = Format::tsv;
  if (raw.format == "csv") out.format = Format::csv;
  if (raw.format.starts_with("json")) out.format = Format::json_lines;
  out.file.format = out.format;
  out.is_rdb = raw.format == "rdb";
  if (out.is_rdb && out.command == Command::export_ &&
      (!out.key.empty() || out.is_raw || out.json)) {
    return fail(ErrorCode::invalid_argument,
                "--format rdb exports whole databases; leave out the key, --raw and --json. To "
                "write a file, add: > dump.rdb");
  }
  if (out.command == Command::export_ && out.database && !(out.is_rdb && out.names_bucket)) {
    return fail(ErrorCode::invalid_argument, "--database needs --format rdb and --bucket");
  }
  if (out.is_for_new_redis && !out.is_rdb) {
    return fail(ErrorCode::invalid_argument, "--for-new-redis needs --format rdb");
  }
  if (out.is_for_valkey && !out.is_rdb) {
    return fail(ErrorCode::invalid_argument, "--for-valkey needs --format rdb");
  }
  if ((out.max_pause_ms != 0 || out.skips_snapshot) && !out.is_rdb) {
    return fail(ErrorCode::invalid_argument, "--max-pause and --no-snapshot need --format rdb");
  }
  if (out.typed.verb == merging::Verb::set_field && out.typed.words.size() % 2 != 0) {
    return fail(ErrorCode::invalid_argument, "give a text after the name of each field");
  }
  if (auto good = interpret_files(raw, out); !good) return good;
  if (out.coordination.has_condition() && (out.is_blind || raw.context)) {
    return fail(ErrorCode::invalid_argument,
                "give only one of --if-absent, --if-revision, --blind and --context");
  }
  if (out.precheck == client::Precheck::unchanged && !raw.context) {
    return fail(ErrorCode::invalid_argument,
                "--precheck unchanged needs --context; coterie get --json prints the context");
  }
  if (!raw.context) return {};
  if (out.is_blind) {
    return fail(ErrorCode::invalid_argument, "give --blind or --context, not both");
  }
  auto context = from_base64(*raw.context);
  if (!context) {
    return fail(ErrorCode::invalid_argument,
                "--context must be exactly the context that coterie get --json prints");
  }
  out.context = std::move(*context);
  return {};
}

void add_common(CLI::App& command, Arguments& out, Raw& raw, bool reads, bool writes) {
  command
      .add_option(
          "-s,--seed", raw.seeds,
          "client address (listen.client) of any node, HOST:PORT; may be given several times. "
          "The variable COTERIE_SEEDS sets the default, with commas between addresses")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->default_str("[127.0.0.1:7400]");
  command.add_option("-b,--bucket", out.bucket, "name of the bucket")->capture_default_str();
  command.add_flag("--json", out.json, "print JSON");
  take_time(
      *command
           .add_option("--deadline", out.deadline_ms,
                       "longest time that a request may take: 500ms, 5s; a number without a unit "
                       "is milliseconds")
           ->default_str("5s"),
      {.unit = 1ms, .least = 1ms, .most = 1min});
  command
      .add_option("--site", out.site,
                  "site of this client; only nodes in this site get its reads and writes")
      ->envname("COTERIE_SITE");
  command.add_flag("--any-site", out.may_leave_site,
                   "turn to another site if this client's site cannot serve a request");
  add_profile_option(command, raw.profile);
  add_access_options(command, out.access);
  if (reads)
    command.add_option("--r", raw.r,
                       "number of owners that must answer: 1 to 9, quorum, all, local or each");
  if (writes)
    command.add_option(
        "--w", raw.w,
        "number of owners that must store the write: 1 to 9, quorum, all, local or each");
}

void add_numeric_sort(CLI::App& command, Arguments& out) {
  command.add_flag("--numeric-sort", out.file.sorts_numbers,
                   "pad the numbers in sort keys and bounds, as import --numeric-sort does");
}

void add_names(CLI::App& command, Arguments& out) {
  command.add_option("key", out.key, "the key (the partition key)")->required();
  command.add_option("--sort-key", out.sort_key, "second part of the key");
  add_numeric_sort(command, out);
  command.add_flag(
      "--raw", out.is_raw,
      "in a Redis database: mean the plain record with this key, and not the Redis key");
}

void add_key(CLI::App& command, Arguments& out, Raw& raw) {
  add_names(command, out);
  command.add_flag("--sloppy", raw.is_sloppy,
                   "let other nodes stand in for owners that are away; the bucket must be sloppy");
  command.add_flag("--strict", raw.is_strict, "use only the owners, even if the bucket is sloppy");
}

void add_context(CLI::App& command, Raw& raw) {
  // Use a callback, because a plain CLI11 option would treat `--context ""` as not given.
  command.add_option_function<std::string>(
      "--context", [&raw](const std::string& text) { raw.context = text; },
      "do not read the key first, but replace the values that this context covers; coterie get "
      "--json prints the context. An empty context replaces nothing");
}

std::vector<CLI::Option*> add_bounds(CLI::App& command, Arguments& out, const std::string& verb) {
  return {command.add_option("--from", out.sort_key, verb + " sort keys from this one on"),
          command.add_option("--to", out.sort_key_to, verb + " sort keys before this one"),
          command.add_option("--prefix", out.sort_key_prefix,
                             verb + " sort keys that begin with this text")};
}

void add_shape(CLI::App& command, Arguments& out, Raw& raw) {
  command.add_option("--limit", out.limit, "stop after this number of records")
      ->check(CLI::Range(1, 1'000'000'000));
  command.add_flag("--keys-only", raw.prints_keys, "print the keys without their values");
  command.add_flag("--count", raw.counts, "print only the number of records")
      ->excludes("--keys-only", "--limit");
}

void add_bulk(CLI::App& command, Arguments& out, Raw& raw, const std::string& examples,
              const std::string& format_help, const std::vector<std::string>& formats) {
  command.footer(examples + "\n" + formats_help);
  command.add_option("--format", raw.format, format_help)->check(CLI::IsMember(formats));
  command
      .add_option("--progress", raw.progress,
                  "how to show the progress on standard error; auto is a bar on a terminal")
      ->check(CLI::IsMember({"auto", "bar", "lines", "none"}))
      ->capture_default_str();
  command.add_option("--in-flight", out.in_flight, "number of requests at the same time")
      ->check(CLI::Range(1, 16384))
      ->capture_default_str();
}

/// Adds the options that the `import` and `compare` commands share.
void add_reading(CLI::App& command, Arguments& out, Raw& raw, const std::string& examples) {
  add_bulk(command, out, raw, examples,
           "format of the file; jsonl is JSON lines or an array. Without this option, the name and "
           "the first line decide",
           {"tsv", "csv", "jsonl", "json", "rdb"});
  add_file_options(command, out.file, raw.file);
  auto* more = command.add_option("more-files", out.more_files, "further files of the same kind");
  take_words(*more);
  more->required(false);
  take_time(*command
                 .add_option("--retry-for", out.retry_for_s,
                             "stop if the cluster stays unavailable for this time: 30s, 1h; a "
                             "number without a unit is seconds")
                 ->default_str("1m"),
            {.unit = 1s, .most = 24h});
}

CLI::App* add_get(CLI::App& app, Arguments& out, Raw& raw) {
  auto* command = app.add_subcommand("get", "Print the value of a key");
  add_common(*command, out, raw, true, false);
  add_key(*command, out, raw);
  command->footer(
      "Examples:\n  coterie get greeting\n  coterie get --json greeting | jq -r .context");
  return command;
}

CLI::Option* add_precheck(CLI::App& command, Arguments& out) {
  return command
      .add_option_function<std::string>(
          "--precheck",
          [&out](const std::string& name) { out.precheck = *wire::precheck_named(name); },
          "unchanged: write only if the key has a value, and nobody has written it since the read "
          "that gave --context. absent: write only if the key has no value. In an eventual bucket, "
          "two writes at the same time may both pass")
      ->check(CLI::IsMember({"unchanged", "absent"}));
}

CLI::App* add_put(CLI::App& app, Arguments& out, Raw& raw) {
  auto* command = app.add_subcommand(
      "put",
      "Set the value of a key\n\nThe command reads the key first, and replaces the values that it "
      "has read. --context and --blind change that.");
  add_common(*command, out, raw, true, true);
  add_key(*command, out, raw);
  add_context(*command, raw);
  command->footer(
      "Examples:\n  coterie put greeting hello\n  coterie put --sort-key 2026-11-21 visits - < "
      "note.txt");
  command->add_option("value", out.value, "the value, or - to read it from standard input")
      ->required();
  command->add_flag("--blind", out.is_blind,
                    "do not read the key first; if it has a value, both values stay as siblings");
  add_conditions(*command, out.coordination);
  add_precheck(*command, out)->excludes("--if-absent", "--if-revision");
  take_time(*command->add_option("--time-to-live", out.time_to_live_ms,
                                 "time until the value expires: 500ms, 5s, 10m, 1h, 7d; a number "
                                 "without a unit is milliseconds. Without this option, or with 0, "
                                 "the bucket decides"),
            {.unit = 1ms});
  return command;
}

CLI::App* add_delete(CLI::App& app, Arguments& out, Raw& raw) {
  auto* command = app.add_subcommand(
      "delete",
      "Delete a record, or a range of records\n\nThe command reads the record first, and deletes "
      "the values that it has read. With --all, --from, --to or --prefix, the nodes do that for "
      "many records of the key, and the command prints how many they have deleted.");
  add_common(*command, out, raw, true, true);
  add_key(*command, out, raw);
  add_context(*command, raw);
  auto* all = command->add_flag("--all", out.removes_range,
                                "delete all records of the key, with or without a sort key");
  add_precheck(*command, out);
  all->excludes("--sort-key", "--context", "--precheck");
  command->add_flag("--yes", out.is_confirmed,
                    "do not check whether the range has numbers outside its numeric bounds");
  for (auto* bound : add_bounds(*command, out, "delete the")) {
    bound->excludes("--all", "--sort-key", "--context", "--precheck");
  }
  command->footer(
      "Examples:\n  coterie delete greeting\n  coterie delete visits --to 2026-11\n  coterie "
      "delete visits --all");
  return command;
}

void add_new_expiry(CLI::App& command, Arguments& out) {
  take_time(
      *command.add_option("--time-to-live", out.time_to_live_ms,
                          "in a merging bucket: also let the whole key expire after this time: "
                          "500ms, 5s, 10m, 1h, 7d; a number without a unit is milliseconds"),
      {.unit = 1ms});
}

CLI::App* add_add(CLI::App& app, Arguments& out, Raw& raw) {
  auto* command = app.add_subcommand(
      "add",
      "Add to the number that a key has, and print the sum\n\nA key without a value counts as 0. "
      "The bucket must be linearizable, or have the resolver merge.");
  add_common(*command, out, raw, true, true);
  add_key(*command, out, raw);
  add_amount(*command, out.coordination);
  command->add_option_function<std::string>(
      "--field", [&out](const std::string& name) { out.typed.field = name; },
      "in a merging bucket: add to this field of a map");
  add_new_expiry(*command, out);
  for (const char* bound : {"--if-at-least", "--if-at-most"}) {
    command->get_option(bound)->excludes("--field", "--time-to-live");
  }
  command->footer(
      "Examples:\n  coterie add --bucket counters visits 1\n  coterie add --bucket stock "
      "--if-at-least 1 tea -1\n  coterie add --bucket shop --field tea cart:ann 2");
  return command;
}

std::vector<CLI::App*> add_typed_commands(CLI::App& app, Arguments& out, Raw& raw) {
  std::vector<CLI::App*> all;
  for (const TypedCommand& each : typed_commands()) {
    auto* command = all.emplace_back(app.add_subcommand(
        each.name, std::string(each.help) + "\n\nThe bucket must have the resolver merge."));
    add_common(*command, out, raw, true, true);
    add_key(*command, out, raw);
    add_typed_arguments(*command, each, out.typed);
    if (each.words != nullptr) add_new_expiry(*command, out);
    if (!each.removes()) continue;
    add_context(*command, raw);
    command->get_option("--context")
        ->description(
            "remove only what this context covers; coterie get --json prints the context");
  }
  return all;
}

CLI::App* add_watch(CLI::App& app, Arguments& out, Raw& raw) {
  auto* command = app.add_subcommand(
      "watch",
      "Print the value of a key now and after each change\n\nIf a key changes several times in a "
      "short time, only the last value may be printed. The bucket must be linearizable.");
  add_common(*command, out, raw, false, false);
  add_names(*command, out);
  add_known_revision(*command, out.coordination);
  command->footer("Example:\n  coterie watch --bucket locks scheduler");
  return command;
}

CLI::App* add_lock(CLI::App& app, Arguments& out, Raw& raw) {
  auto* command = app.add_subcommand(
      "lock",
      "Run a program while holding a lock\n\nThe program finds the fencing token in the variable "
      "COTERIE_TOKEN. It gets SIGTERM, and later SIGKILL, before the lock can be lost. The command "
      "ends with the exit code of the program, and with 1 if others hold the lock for longer than "
      "--wait. The bucket must be linearizable.");
  add_common(*command, out, raw, false, false);
  add_lock_options(*command, out.coordination);
  command->footer("Example:\n  coterie lock --bucket locks backup -- ./backup --all");
  return command;
}

CLI::App* add_elect(CLI::App& app, Arguments& out, Raw& raw) {
  auto* command = app.add_subcommand(
      "elect",
      "Run a program while this host is the leader\n\nThis is like coterie lock, but if the "
      "leadership is lost, the command ends the program, waits until it is the leader again, and "
      "starts the program anew.");
  add_common(*command, out, raw, false, false);
  add_lock_options(*command, out.coordination);
  command->footer(
      "Example:\n  coterie elect --bucket locks --value 10.0.0.7:80 scheduler -- ./scheduler");
  return command;
}

CLI::App* add_import(CLI::App& app, Arguments& out, Raw& raw) {
  auto* command = app.add_subcommand(
      "import",
      "Write the records of files to a bucket\n\nFrom an RDB file or from "
      "redis://[[USER]:PASSWORD@]HOST[:PORT][/DATABASE], the keys go to the Redis databases with "
      "the same numbers, or to --bucket. Keys that exist keep their values, unless --overwrite is "
      "given.\n\nWith --follow, and from kafka://BROKER[,BROKER]/TOPIC, each line or message "
      "replaces the values of its key. If it has no key, its position becomes the key.");
  add_common(*command, out, raw, false, true);
  add_reading(
      *command, out, raw,
      "Examples:\n  coterie import --bucket words words.tsv\n  coterie import --dry-run --key "
      "id prices.csv\n  ssh db dump | coterie import -b words\n  coterie import --key user "
      "--sort-key day data/*.json.gz\n  coterie import dump.rdb\n  "
      "coterie import redis://old.example.org\n  coterie import -b logs --follow --cursor "
      "app.cursor "
      "app.log\n  coterie import -b orders --group coterie kafka://broker:9092/orders\n");
  command->add_option_function<std::uint32_t>(
      "--database", [&out](const std::uint32_t& number) { out.database = number; },
      "import only the Redis database with this number");
  command->add_flag("--overwrite", out.overwrite,
                    "read each key first, and replace its values; if a key is in the file several "
                    "times, its last value stays");
  command->add_flag("--dry-run", out.is_dry_run,
                    "show the first records as they would be stored, but write nothing");
  add_collect_options(*command, out.collecting);
  return command;
}

CLI::App* add_export(CLI::App& app, Arguments& out, Raw& raw) {
  auto* command = app.add_subcommand("export", "Print the records of a bucket, or of one key");
  add_common(*command, out, raw, true, false);
  add_bulk(*command, out, raw,
           "Examples:\n  coterie export --bucket words > words.tsv\n  coterie export -b words "
           "--format jsonl | jq .key\n  coterie export visits --from 2026-11 --to 2026-12\n  "
           "coterie export visits --descending --limit 20\n  "
           "coterie export --format rdb > dump.rdb\n",
           "format of the output; the default is tsv. rdb is a file for Redis, with all Redis "
           "databases or that of --bucket",
           {"tsv", "jsonl", "rdb"});
  auto* key = command->add_option(
      "key", out.key, "print only the records with this partition key, ordered by sort key");
  for (auto* bound : add_bounds(*command, out, "print only")) bound->needs(key);
  add_numeric_sort(*command, out);
  command->add_flag("--descending", out.is_descending, "begin with the highest sort key")
      ->needs(key);
  add_shape(*command, out, raw);
  command->add_option_function<std::uint32_t>(
      "--database", [&out](const std::uint32_t& number) { out.database = number; },
      "number that the database of --bucket gets in the RDB file");
  command->add_flag("--for-new-redis", out.is_for_new_redis,
                    "write the streams in an RDB file for Redis 8.8, Valkey 9.1 and later");
  command->add_flag("--for-valkey", out.is_for_valkey,
                    "write an RDB file for Valkey 9 and later; needed if fields of hashes expire");
  command->add_flag("--no-snapshot", out.skips_snapshot,
                    "read the keys for an RDB file one after another, not at one moment");
  take_time(*command->add_option("--max-pause", out.max_pause_ms,
                                 "longest time that replies may wait for the snapshot of an RDB "
                                 "file: 500ms, 2s; a number without a unit is milliseconds"),
            {.unit = 1ms, .least = 1ms, .most = limits::snapshot_pause_most});
  command->add_flag("--raw", out.is_raw, "print Redis data as the stored records");
  return command;
}

CLI::App* add_find(CLI::App& app, Arguments& out, Raw& raw) {
  auto* command = app.add_subcommand(
      "find",
      "Print the records that match a query of an index\n\nGive equal values for the first fields "
      "of the index. --from, --to, --through and --prefix limit the next field. A value such as 5 "
      "or true "
      "matches the text, and also the number or truth value. To see the indexes, run: "
      "cluster-admin index list");
  add_common(*command, out, raw, true, false);
  take_words(*command->add_option(
      "index-and-values", raw.index_and_values,
      "the name of the index, and then the equal values; write -- before a text that begins with "
      "a dash"));
  const auto add_bound = [command](const char* name, std::optional<client::QueryValue>& bound,
                                   const char* help) {
    command->add_option_function<std::string>(
        name, [to = &bound](const std::string& text) { *to = client::QueryValue::word(text); },
        help);
  };
  add_bound("--from", out.query.from, "match the values from this one on");
  add_bound("--to", out.query.to, "match the values before this one");
  add_bound("--through", out.query.through, "match the values up to and including this one");
  add_bound("--prefix", out.query.prefix, "match the texts that begin with this text");
  command->add_flag("--null")->description(
      "the value null finds fields that are null or missing, instead of that text");
  command->add_option("--key", out.key, "match only the records with this partition key");
  command->add_flag("--descending", out.is_descending, "begin with the highest value");
  add_shape(*command, out, raw);
  command->add_option("--format", raw.format, "format of the output; the default is tsv")
      ->check(CLI::IsMember({"tsv", "jsonl"}));
  command->footer(
      "Examples:\n"
      "  coterie find -b users by_email ann@example.org\n"
      "  coterie find -b orders by_customer ann --from 2027-01-01 --descending --limit 20\n"
      "  coterie find -b users by_name --prefix An --keys-only\n"
      "  coterie find -b weather by_degrees --from -5 --to 5 --count");
  return command;
}

CLI::App* add_compare(CLI::App& app, Arguments& out, Raw& raw) {
  auto* command = app.add_subcommand("compare",
                                     "Check that a bucket has the records of a file\n\nThe command "
                                     "reads each key of the file, and "
                                     "compares the values byte for byte.");
  add_common(*command, out, raw, true, false);
  add_reading(*command, out, raw,
              "Example:\n  coterie compare --bucket words words.tsv && echo all there\n");
  return command;
}

CLI::App* with_common(CLI::App* command, Arguments& out, Raw& raw) {
  add_common(*command, out, raw, false, false);
  return command;
}

/// The subcommands, in the order of --help, each with the command that it stands for.
using Commands = std::vector<std::pair<const CLI::App*, Command>>;

Commands add_commands(CLI::App& app, Arguments& out, Raw& raw) {
  Commands all = {{add_get(app, out, raw), Command::get},
                  {add_put(app, out, raw), Command::put},
                  {add_delete(app, out, raw), Command::remove},
                  {add_add(app, out, raw), Command::add}};
  for (const CLI::App* typed : add_typed_commands(app, out, raw)) {
    all.emplace_back(typed, Command::typed);
  }
  all.emplace_back(add_find(app, out, raw), Command::find);
  all.emplace_back(add_watch(app, out, raw), Command::watch);
  all.emplace_back(add_lock(app, out, raw), Command::lock);
  all.emplace_back(add_elect(app, out, raw), Command::elect);
  all.emplace_back(add_import(app, out, raw), Command::import);
  all.emplace_back(add_export(app, out, raw), Command::export_);
  all.emplace_back(add_compare(app, out, raw), Command::compare);
  all.emplace_back(with_common(add_changes_command(app, out.feed), out, raw), Command::changes);
  all.emplace_back(with_common(add_analyze_command(app, out.feed), out, raw), Command::analyze);
  return all;
}

}  // namespace

client::Options client_options(const Arguments& arguments) {
  return {.seeds = arguments.seeds,
          .deadline = std::chrono::milliseconds(arguments.deadline_ms),
          .tls = arguments.access.tls,
          .account = arguments.access.account,
          .site = arguments.site,
          .may_leave_site = arguments.may_leave_site,
          .keeps_password_local = arguments.access.lacks_client_tls()};
}

std::variant<Arguments, int> parse_arguments(int argc, const char* const* argv) {
  CLI::App app{intro, "coterie"};
  app.footer(exit_codes_help);
  app.set_version_flag("--version", version_line("coterie"));
  app.require_subcommand(1);
  Arguments out;
  Raw raw;
  const Commands all = add_commands(app, out, raw);
  speak_plainly(app);
  const auto words = command_first(app, argc, argv);
  if (complain_of_command(app, words)) return static_cast<int>(Exit::usage);
  if (const auto code = parse(app, words, static_cast<int>(Exit::usage))) return *code;
  for (const auto& [subcommand, command] : all) {
    if (subcommand->parsed()) out.command = command;
  }
  out.names_bucket = app.get_subcommands().front()->count("--bucket") > 0;
  auto good = out.file.sorts_numbers ? pad_sort_keys(out) : Result<void>();
  if (good) {
    good = out.command == Command::remove
               ? interpret_removal(*app.get_subcommand("delete"), words, out)
               : interpret_export(raw, out);
  }
  if (good && out.command == Command::find) {
    good = interpret_find(*app.get_subcommand("find"), raw, out);
  }
  if (good) good = interpret(raw, out);
  if (!good) {
    std::fprintf(stderr, "coterie: %s\n", good.error().message.c_str());
    return static_cast<int>(Exit::usage);
  }
  return out;
}

}  // namespace coterie::tool
