#include "tools/coterie/file_options.h"

#include <cstdint>
#include <optional>
#include <utility>

#include <CLI/CLI.hpp>

#include "tools/coterie/arguments.h"

namespace coterie::tool {
namespace {

std::optional<std::string> given(const std::string& text) {
  return text.empty() ? std::nullopt : std::optional(text);
}

}  // namespace

void add_file_options(CLI::App& command, FileChoice& choice, RawFileOptions& raw) {
  command
      .add_option("file", choice.path,
                  "TSV, CSV, JSON or RDB file, also compressed with gzip; - is standard input. "
                  "import --follow also takes a pattern in quotation marks")
      ->capture_default_str();
  command.add_option(
      "--key", raw.key,
      "column that has the key: its name or number, or a JSON field such as id or user.id");
  command.add_option(
      "--value", raw.value,
      "column that has the value; if only --key is given, the value is the whole row, as JSON");
  command.add_option("--sort-key", raw.sort_key,
                     "column that has the sort key, the second part of the key");
  command.add_flag("--header", raw.has_header, "the first line has the names of the columns");
  command.add_flag("--no-header", raw.has_no_header, "the first line is a record");
  command.add_option("--separator", raw.separator,
                     "character between the fields of a CSV file, or the word tab");
  command
      .add_option("--escapes", raw.escapes,
                  "yes: in a TSV file, \\t, \\n, \\r and \\\\ mean a tab, a line feed, a carriage "
                  "return and "
                  "a backslash; no: they are plain text")
      ->check(CLI::IsMember({"yes", "no"}));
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
  if (!raw.escapes.empty()) choice.has_escapes = raw.escapes == "yes";
  choice.key = given(raw.key);
  choice.sort_key = given(raw.sort_key);
  choice.value = given(raw.value);
  return {};
}

}  // namespace coterie::tool
