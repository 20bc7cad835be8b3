#include "tools/coterie/file_options.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include <CLI/CLI.hpp>

#include "base/text/text.h"
#include "tools/coterie/arguments.h"

namespace coterie::tool {
namespace {

std::optional<std::string> given(const std::string& text) {
  return text.empty() ? std::nullopt : std::optional(text);
}

/// Adds an option that takes one word, and may be repeated.
void add_repeated(CLI::App& command, const char* name, std::vector<std::string>& words,
                  const char* help) {
  command.add_option(name, words, help)->allow_extra_args(false);
}

void add_dump_options(CLI::App& command, FileChoice& choice, RawFileOptions& raw) {
  std::vector<std::string> words;
  for (const DumpSourceName& each : dump_sources) words.emplace_back(each.word);
  command
      .add_option("--source", raw.source,
                  "database that has exported the file; its typed JSON becomes plain JSON")
      ->check(CLI::IsMember(words));
  command.add_option("--list", choice.list,
                     "JSON field with the array of records, such as rows or hits.hits");
  command.add_option("--columns", raw.columns,
                     "names for the columns of a file without a header, with commas between them");
  add_repeated(command, "--numbers", choice.number_columns,
               "columns that are stored as JSON numbers, with commas between them");
  command.add_flag("--numeric-sort", choice.sorts_numbers,
                   "pad the numbers in sort keys with zeros, so that they sort as numbers");
}

Result<void> take_parts(const std::vector<std::string>& names, std::optional<std::string>& first,
                        std::vector<std::string>& more) {
  if (names.empty()) return {};
  first = given(names.front());
  more.assign(names.begin() + 1, names.end());
  if (more.empty() || std::ranges::count(names, "") == 0) return {};
  return fail(ErrorCode::invalid_argument, "a --key or --sort-key is empty");
}

}  // namespace

void add_file_options(CLI::App& command, FileChoice& choice, RawFileOptions& raw) {
  command
      .add_option("file", choice.path,
                  "TSV, CSV, JSON or RDB file, also compressed with gzip; - is standard input. "
                  "import --follow also takes a pattern in quotation marks")
      ->capture_default_str();
  add_repeated(command, "--key", raw.keys,
               "column that has the key: its name or number, or a JSON field such as id or "
               "user.id; several columns, as in region,id, are joined with #");
  command.add_option(
      "--value", raw.value,
      "column that has the value; if only --key is given, the value is the whole row, as JSON");
  add_repeated(command, "--sort-key", raw.sort_keys,
               "column that has the sort key, the second part of the key; or several columns");
  add_dump_options(command, choice, raw);
  command.add_flag("--header", raw.has_header, "the first line has the names of the columns");
  command.add_flag("--no-header", raw.has_no_header, "the first line is a record");
  command.add_option("--separator", raw.separator,
                     "character between the fields of a CSV file, or the word tab");
  command
      .add_option("--escapes", raw.escapes,
                  "yes: in a TSV file, \\t, \\n, \\r and \\\\ mean a tab, a line feed, a carriage "
                  "return and "
                  "a backslash; no: they are plain text. For CSV with backslashes: quoted as "
                  "DSBulk writes them, once or twice as cqlsh does")
      ->check(CLI::IsMember({"yes", "no", "quoted", "once", "twice"}));
  command.add_option("--encoding", choice.encoding,
                     "encoding of the file, such as windows-1252 (iconv --list names all); with "
                     "bytes, all bytes are stored unchanged");
  command.add_option("--skip", choice.skip,
                     "skip this number of records at the beginning of the file; if a title makes "
                     "the file unreadable, skip this number of lines");
  command.add_option_function<std::uint64_t>(
      "--skip-lines", [&choice](const std::uint64_t& lines) { choice.title_lines = lines; },
      "skip this number of lines above the header or the first record");
  command.add_flag("--skip-bad-lines", choice.skips_bad_lines,
                   "use the good lines of a file that has bad ones; the exit code is still 2");
}

void add_collect_options(CLI::App& command, Collecting& out) {
  command.add_flag(
      "--follow", out.follows,
      "write each line of a pipe or of growing files, or each message of a topic, when "
      "it arrives; wait for as long as the cluster is unavailable");
  command.add_option("--cursor", out.cursor,
                     "with --follow: file that keeps the position in the log for the next run");
  command.add_option("--rejects", out.rejects,
                     "with --follow or kafka://: append the lines or messages that cannot be "
                     "stored to this file, and not to standard error");
  command.add_option("--group", out.group,
                     "consumer group that keeps the position in the topic for the next run");
  command.add_option("--kafka-config", out.kafka_config,
                     "file with lines of NAME=VALUE for librdkafka, such as for TLS and SASL");
}

Result<void> interpret_file_options(const RawFileOptions& raw, FileChoice& choice) {
  if (raw.has_header && raw.has_no_header) {
    return fail(ErrorCode::invalid_argument, "give --header or --no-header, not both");
  }
  if (raw.has_header || raw.has_no_header) choice.has_header = raw.has_header;
  const bool is_tab = raw.separator == "tab" || raw.separator == "\\t";
  if (!is_tab && raw.separator.size() > 1) {
    return fail(ErrorCode::invalid_argument, "--separator must be one character, or the word tab");
  }
  if (!raw.separator.empty()) choice.separator = is_tab ? '\t' : raw.separator.front();
  if (choice.separator != '\0' && choice.format.value_or(Format::csv) != Format::csv) {
    return fail(ErrorCode::invalid_argument, "--separator works only with CSV files");
  }
  if (raw.escapes == "yes" || raw.escapes == "no") choice.has_escapes = raw.escapes == "yes";
  if (raw.escapes == "quoted") choice.backslashes = Backslashes::quoted;
  if (raw.escapes == "once") choice.backslashes = Backslashes::once;
  if (raw.escapes == "twice") choice.backslashes = Backslashes::twice;
  for (const DumpSourceName& each : dump_sources) {
    if (raw.source == each.word) choice.source = each.source;
  }
  for (const auto name : pieces_of(raw.columns, ',')) choice.column_names.emplace_back(name);
  choice.value = given(raw.value);
  if (choice.value && !choice.number_columns.empty()) {
    return fail(ErrorCode::invalid_argument,
                "--numbers works only if the whole row is stored as JSON; leave out --value");
  }
  if (auto good = take_parts(raw.keys, choice.key, choice.more_keys); !good) return good;
  return take_parts(raw.sort_keys, choice.sort_key, choice.more_sort_keys);
}

}  // namespace coterie::tool
