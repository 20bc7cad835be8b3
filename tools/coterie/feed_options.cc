#include "tools/coterie/feed_options.h"

#include <chrono>

#include <CLI/CLI.hpp>

#include "base/text/text.h"
#include "tools/cli/command_line.h"

namespace coterie::tool {
namespace {

using namespace std::chrono_literals;

/// Stores a part such as 1/4. Returns false if `text` is none.
bool take_part(const std::string& text, FeedChoice& out) {
  const auto [part, parts] = cut_at(text, '/');
  out.part = whole_number<std::uint32_t>(part).value_or(0);
  out.parts = whole_number<std::uint32_t>(parts).value_or(0);
  return out.part >= 1 && out.part <= out.parts;
}

/// Adds an option that refuses an empty text, which usually comes from an unset shell variable.
CLI::Option* add_filled(CLI::App& command, const char* name, std::string& out, const char* help) {
  return command.add_option(name, out, help)->check([](const std::string& text) {
    return std::string(text.empty() ? "it is empty" : "");
  });
}

void add_feed_patience(CLI::App& command, FeedChoice& out, const std::string& endless) {
  take_time(*command
                 .add_option("--retry-for", out.retry_for_s,
                             "stop if the cluster stays unavailable for this time: 30s, 1h. With " +
                                 endless + ", the command waits for the cluster for ever")
                 ->default_str("1m"),
            {.unit = 1s, .most = 24h});
}

}  // namespace

CLI::App* add_changes_command(CLI::App& app, FeedChoice& out) {
  auto* command = app.add_subcommand(
      "changes",
      "Print the changes of a bucket, or write them to a target\n\nThe bucket needs a feed. A new "
      "cursor begins with all present records. The command ends when it has caught up. After a "
      "crash, some events may come again.");
  command->footer(
      "Examples:\n  coterie changes --bucket events --cursor events.cursor --json\n  coterie "
      "changes --bucket events --from-now --follow\n  coterie changes --bucket events --follow "
      "--to sqlite:mirror.db");
  auto* cursor = add_filled(*command, "--cursor", out.cursor_file,
                            "file that keeps the position, so that the next run goes on there");
  auto* reader = add_filled(*command, "--reader", out.reader,
                            "keep the position in the cluster, under this name");
  reader->excludes(cursor);
  auto* follow = command->add_flag("-f,--follow", out.follows, "go on until Ctrl-C");
  auto* from_now = command->add_flag("--from-now", out.from_now,
                                     "if there is no cursor yet, leave the present records out");
  auto* part = command->add_option("--part", "read one of several parts of the bucket, such as 1/4")
                   ->type_name("TEXT")
                   ->check([&out](const std::string& text) {
                     return std::string(take_part(text, out) ? "" : "give a part from 1/N to N/N");
                   });
  auto* to = add_filled(*command, "--to", out.target,
                        "sqlite:FILE for a table that mirrors the bucket, kafka://BROKER/TOPIC, or "
                        "a folder for files of JSON lines");
  add_filled(*command, "--kafka-config", out.kafka_config,
             "file with lines of NAME=VALUE for librdkafka, such as for TLS and SASL");
  add_filled(*command, "--table", out.table,
             "name of the table in SQLite; the default is the name of the bucket");
  take_time(*command
                 ->add_option("--file-every", out.file_every_ms,
                              "finish a file in the folder after this time: 1s, 10m")
                 ->default_str("5s"),
            {.unit = 1ms, .least = 100ms, .most = 24h});
  add_feed_patience(*command, out, "--follow");
  command
      ->add_flag("--forget", out.forgets,
                 "remove the position of --reader, for all its parts; NAME/1of2 means one part")
      ->needs(reader)
      ->excludes(follow, from_now, part, to);
  return command;
}

CLI::App* add_analyze_command(CLI::App& app, FeedChoice& out) {
  auto* command = app.add_subcommand(
      "analyze",
      "Run an SQL query over the records of a bucket, once or again and again\n\nThe bucket needs "
      "a feed. The command mirrors it in SQLite. The table has the name of the bucket, and also "
      "the name records. Its main columns are key, sort_key, value and time_ms.");
  command->footer(
      "Examples:\n  coterie analyze --bucket events 'SELECT key, count(*) FROM events GROUP BY 1'\n"
      "  coterie analyze --bucket events --every 1s --keep 1h --into results \\\n"
      "    \"SELECT time_ms / 60000 * 60 AS time, avg(value ->> 'load') AS load\n"
      "     FROM events GROUP BY 1\"");
  command->add_option("query", out.query, "one SELECT statement of SQLite")->required();
  take_time(*command->add_option("--every", out.every_ms,
                                 "run the query at this interval until Ctrl-C: 1s, 5m"),
            {.unit = 1ms, .least = 100ms, .most = 24h});
  take_time(*command->add_option("--keep", out.keep_ms,
                                 "leave out records that are older than this: 10m, 1h. It is also "
                                 "the time to live of the results"),
            {.unit = 1ms, .least = 1s});
  auto* into = add_filled(*command, "--into", out.into,
                          "write the rows to this bucket, and do not print them");
  add_filled(*command, "--key", out.result_key,
             "partition key of the results; the default is the name of --bucket")
      ->needs(into);
  add_filled(*command, "--state", out.state_file,
             "keep the mirror in this file, so that the next run need not read the whole bucket");
  add_feed_patience(*command, out, "--every");
  return command;
}

}  // namespace coterie::tool
