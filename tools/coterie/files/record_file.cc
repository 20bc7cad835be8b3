#include "tools/coterie/files/record_file.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <string_view>
#include <utility>

#include "base/text/text.h"
#include "base/utf8.h"
#include "tools/coterie/dumps/typed_json.h"
#include "tools/coterie/files/backslash_csv.h"
#include "tools/coterie/files/columns.h"
#include "tools/coterie/files/csv_rows.h"
#include "tools/coterie/files/title_line.h"
#include "tools/coterie/files/tsv_reading.h"
#include "tools/coterie/files/tsv_rows.h"

namespace coterie::tool {
namespace {

constexpr std::size_t problems_shown = 10;
// When a file is refused, we check whether it starts with a title of up to `title_lines_most`
// lines. If most of the next `records_after_title` records are good, the message suggests --skip.
constexpr std::uint64_t title_lines_most = 20;
constexpr std::uint64_t records_after_title = 100;
// These many rows below the first show whether it is a title, and which columns have numbers.
constexpr std::size_t rows_below_title = 10;
constexpr std::size_t rows_with_numbers = 100;
constexpr std::size_t rows_with_commas = 100;
// The next chunk of a search repeats this many bytes, so that no mark of a type is cut in two.
constexpr std::size_t mark_bytes_most = 16;

/// Guesses the format from the file extension, ignoring a final ".gz".
std::optional<Format> format_of(std::string path) {
  path = lower_case(path);
  if (path.ends_with(".gz")) path.resize(path.size() - 3);
  constexpr std::array<std::pair<std::string_view, Format>, 6> endings = {{
      {".jsonl", Format::json_lines},
      {".ndjson", Format::json_lines},
      {".json", Format::json_lines},
      {".csv", Format::csv},
      {".tsv", Format::tsv},
      {".tab", Format::tsv},
  }};
  const auto found = std::ranges::find_if(
      endings, [&](const auto& ending) { return path.ends_with(ending.first); });
  return found == endings.end() ? std::nullopt : std::optional(found->second);
}

/// Returns the first non-blank line, or an empty string if there is none.
std::string_view first_line(std::string_view head) {
  const std::size_t begin = head.find_first_not_of(" \t\r\n");
  if (begin == std::string_view::npos) return {};
  const std::size_t end = std::min(head.find_first_of("\r\n", begin), head.size());
  return head.substr(0, end).substr(head.find_last_of("\r\n", begin) + 1);
}

bool has_csv_separator(std::string_view line) {
  return line.find_first_of(",;|") != std::string_view::npos;
}

/// Guesses the format from the first line. A line that contains a tab is treated as TSV.
Format format_of_line(std::string_view line) {
  if (line.empty() || line.contains('\t')) return Format::tsv;
  const char begin = line[line.find_first_not_of(' ')];
  if (begin == '{' || begin == '[') return Format::json_lines;
  return has_csv_separator(line) ? Format::csv : Format::tsv;
}

/// Returns true if the first tab of a line belongs to a field of CSV: it pads the field, or stands
/// inside its quotation marks.
bool has_tab_in_csv_field(std::string_view line) {
  const std::size_t tab = line.find('\t');
  if (tab == std::string_view::npos || tab == 0) return false;
  const std::string_view before = line.substr(0, tab);
  const bool is_last = line.find_first_not_of(" \t", tab) == std::string_view::npos;
  if (is_last || has_csv_separator(line.substr(tab - 1, 3))) return true;
  if (std::ranges::count(before, '"') % 2 == 0) return false;
  const std::size_t quote = before.rfind('"');
  return quote == 0 || has_csv_separator(before.substr(quote - 1, 1));
}

/// Returns true if a text would pass for literal TSV only by chance. Such a reading would store
/// whole rows of CSV as keys, or a whole file whose lines end with CR as one record.
bool defies_literal_reading(std::string_view head, Format format) {
  const bool is_csv = format == Format::csv;
  if (line_end_of(head) == '\r') {
    return is_csv || head.ends_with('\r') || head.substr(head.find('\r')).contains('\t');
  }
  return is_csv && has_tab_in_csv_field(first_line(head));
}

std::vector<Row> next_rows(Rows& table, std::size_t most) {
  std::vector<Row> rows;
  for (Row row; rows.size() < most && table.next(row).value_or(false);) rows.push_back(row);
  return rows;
}

/// Returns true if different records may get the same key, although the user does not expect it.
bool may_repeat_keys(const FileChoice& choice, const FileRecord& record) {
  const auto is_joined = [](const std::optional<std::string>& names, const Bytes& key) {
    return names && names->contains(',') && key.contains('#');
  };
  if (is_joined(choice.key, record.key) || is_joined(choice.sort_key, record.sort_key)) return true;
  // The lines of `coterie export` repeat a key for each sibling.
  return choice.source != DumpSource::none || (choice.has_dump_options() && choice.has_columns());
}

std::string first_lines(std::uint64_t count) {
  return count == 1 ? "the first line" : "the first " + std::to_string(count) + " lines";
}

}  // namespace

RecordFile::RecordFile(FileChoice choice, Text text)
    : choice_(std::move(choice)), text_(std::make_unique<Text>(std::move(text))) {}
RecordFile::RecordFile(RecordFile&& other) noexcept = default;
RecordFile& RecordFile::operator=(RecordFile&& other) noexcept = default;
RecordFile::~RecordFile() = default;

Result<RecordFile> RecordFile::open(FileChoice choice, ByteSource source) {
  auto text = Text::open(std::move(source), choice.encoding);
  if (!text) return std::unexpected(text.error());
  RecordFile out(std::move(choice), std::move(*text));
  Reading& reading = out.reading_ = out.recognize();
  std::string advice;
  if (!reading.is_flawless()) advice = out.find_dump_form(DumpSource::none).advice;
  if (!reading.is_flawless() && advice.empty()) advice = out.title_advice(reading);
  if (reading.refusal) {
    return fail(reading.refusal->code,
                reading.refusal->message + (advice.empty() ? "" : ". " + advice));
  }
  if (!advice.empty()) reading.problems.first.push_back(advice);
  const std::string& name = out.text_->name();
  if (out.choice_.encoding.empty() && !out.text_->encoding().empty() && !out.text_->has_mark()) {
    reading.notes.push_back(name + " is read as " + out.text_->encoding() +
                            "; --encoding names another encoding");
  }
  out.add_remarks(reading);
  if (reading.good + reading.problems.count == 0) reading.notes.push_back(name + " has no records");
  auto reader = out.start(reading);
  if (!reader) return std::unexpected(reader.error());
  out.reader_ = *std::move(reader);
  out.bad_left_ = reading.problems.count;
  if (!out.choice_.title_lines && reading.title_lines > 0) {
    reading.notes.push_back(name + ": --skip leaves out " + first_lines(reading.title_lines));
    return out;
  }
  for (; out.skipped_ < std::min(out.choice_.skip, reading.good); ++out.skipped_) {
    if (const auto record = out.next(); !record) return std::unexpected(record.error());
  }
  if (out.last_line_ > out.skipped_) {
    reading.notes.push_back(name + ": --skip counts records, and leaves out those up to line " +
                            std::to_string(out.last_line_) + "; --skip-lines counts lines");
  }
  return out;
}

void RecordFile::add_remarks(Reading& reading) {
  const std::string& name = text_->name();
  for (const auto& [what, count] : reading.remarks->left_out) {
    reading.notes.push_back(name + ": left out: " + std::string(what) + " (" +
                            std::to_string(count) + ")");
  }
  if (!reading.remarks->missing_pages.empty()) {
    reading.notes.push_back(name + ": " + reading.remarks->missing_pages);
  }
  const bool is_dump = choice_.source != DumpSource::none || !choice_.column_names.empty() ||
                       choice_.backslashes != Backslashes::plain;
  if (is_dump && reading.format == Format::csv && ends_within_line()) {
    reading.notes.push_back(name + ": its last line has no line end, so it may be cut off");
  }
}

bool RecordFile::ends_within_line() {
  text_->rewind(0);
  char last = '\n';
  for (auto piece = text_->read(); piece && !piece->empty(); piece = text_->read()) {
    last = piece->back();
  }
  return last != '\n' && last != '\r';
}

/// Searches the whole file for values that a database has encoded, and returns that database.
DumpSource RecordFile::find_encoder(Format format) {
  if (format == Format::tsv) return DumpSource::none;
  text_->rewind(choice_.title_lines.value_or(0));
  std::string window;
  for (auto piece = text_->read(); piece && !piece->empty(); piece = text_->read()) {
    window.erase(0, window.size() - std::min(window.size(), mark_bytes_most));
    window += *piece;
    if (format == Format::json_lines) {
      if (has_mongodb_types(window)) return DumpSource::mongodb;
    } else if (const DumpSource source = encoder_of_csv(window); source != DumpSource::none) {
      return source;
    } else if (!choice_.column_names.empty() && window.contains(R"(\\)")) {
      return DumpSource::cassandra;  // cqlsh writes no header
    }
  }
  return DumpSource::none;
}

/// Returns true if commas cut the first rows of Cassandra's CSV into the same number of fields.
bool RecordFile::fits_commas() {
  text_->rewind(choice_.title_lines.value_or(0));
  BackslashRows table(*text_, ',', Backslashes::quoted);
  const std::vector<Row> rows = next_rows(table, rows_with_commas);
  if (rows.empty()) return false;
  const std::size_t width =
      choice_.column_names.empty() ? rows.front().fields.size() : choice_.column_names.size();
  return width > 1 &&
         std::ranges::all_of(rows, [width](const Row& row) { return row.fields.size() == width; });
}

void RecordFile::suspend() {
  reader_.reset();
  text_.reset();
}

Result<void> RecordFile::resume() {
  if (text_ != nullptr) return {};
  auto source = ByteSource::open(choice_.path);
  if (!source) return std::unexpected(source.error());
  auto text = Text::open(*std::move(source), choice_.encoding);
  if (!text) return std::unexpected(text.error());
  text_ = std::make_unique<Text>(*std::move(text));
  auto reader = start(reading_);
  if (!reader) return std::unexpected(reader.error());
  reader_ = *std::move(reader);
  return {};
}

DumpForm RecordFile::find_dump_form(DumpSource known) {
  text_->rewind(choice_.title_lines.value_or(0));
  DumpForm form = dump_form_of(text_->read().value_or(""), known);
  if (choice_.list.empty()) return form;
  if (choice_.source != DumpSource::none || form.source != DumpSource::dynamodb) return {};
  return {.advice = "If DynamoDB has written it, add --source dynamodb"};
}

/// Reads the file as the export of another database only if the user says so, or if it cannot be
/// read otherwise. Scripts rely on the usual reading.
RecordFile::Reading RecordFile::recognize() {
  if (choice_.source != DumpSource::none) return read_dump(choice_.source);
  if (!choice_.list.empty() || choice_.backslashes != Backslashes::plain) return choose_reading();
  DumpForm form = find_dump_form(DumpSource::none);
  // Read as an ordinary file, {"rows":[...]} is one record. A long one would fill the memory.
  const bool may_be_usual = !form.is_long_list || choice_.key.value_or("").starts_with(form.list);
  Reading usual = may_be_usual ? choose_reading() : Reading{.refusal = Error{}};
  const bool is_usable = !usual.refusal && usual.good > 0 && choice_.skips_bad_lines;
  if (usual.is_flawless() || is_usable) {
    if (!choice_.has_columns() && usual.format != Format::csv) return usual;
    const DumpSource encoder = form.is_encoded ? form.source : find_encoder(usual.format);
    if (encoder == DumpSource::none) return usual;
    const DumpSourceName& name = name_of_source(encoder);
    usual.notes.push_back(text_->name() + " looks like an export of " + name.product +
                          ", but is read as it is. --source " + name.word + " decodes its values");
    return usual;
  }
  if (usual.format == Format::csv && form.source != DumpSource::mongodb) {
    text_->rewind(0);
    const bool has_escapes =
        guess_backslashes(*text_).value_or(BackslashGuess()).has_escaped_quotes;
    form.source = has_escapes ? DumpSource::cassandra : DumpSource::none;
  } else if (usual.format == Format::tsv && may_be_usual && !form.is_cqlsh_table) {
    return usual;
  }
  if (form.source == DumpSource::none) return usual;
  const FileChoice before = choice_;
  Reading dump = read_dump(form.source);
  const DumpSourceName& name = name_of_source(form.source);
  const std::string note = text_->name() + " is read as an export of " + name.product;
  const bool is_better = usual.format != Format::csv && (usual.refusal || dump.good >= usual.good);
  if (dump.is_flawless() || is_better) {
    auto& lines = dump.is_flawless() ? dump.notes : dump.problems.first;
    lines.insert(lines.begin(), note);
    return dump;
  }
  choice_ = before;
  if (usual.refusal && dump.refusal && form.source != DumpSource::cassandra) return dump;
  const std::string advice =
      std::string("If ") + name.product + " has written it, add --source " + name.word;
  if (usual.refusal) usual.refusal->message += ". " + advice;
  usual.problems.first.push_back(advice);
  usual.rules_out_title = true;
  return usual;
}

RecordFile::Reading RecordFile::read_dump(DumpSource source) {
  const DumpForm form = find_dump_form(source);
  choice_.source = source;
  if (choice_.list.empty()) choice_.list = form.list;
  is_cqlsh_table_ = form.is_cqlsh_table;
  text_->rewind(choice_.title_lines.value_or(0));
  const std::string_view head = trimmed(text_->read().value_or(""), " \t\r\n");
  // A row of CSV may begin with a list or a set.
  const bool is_json = choice_.column_names.empty()
                           ? head.starts_with('{') || head.starts_with('[')
                           : head.starts_with("{\"") || head.starts_with("[{") || is_cqlsh_table_;
  if (!choice_.format && choice_.separator == '\0') {
    choice_.format = is_json ? Format::json_lines : format_of(choice_.path).value_or(Format::csv);
  }
  BackslashGuess guess;
  if (source == DumpSource::cassandra && choice_.format.value_or(Format::csv) == Format::csv) {
    // Quotation marks with backslashes would confuse the search for the separator.
    const std::string_view line = first_line(head);
    const bool is_comma_first = line.contains(',') && line.find_first_of(";|\t") > line.find(',');
    if (choice_.separator == '\0' && (is_comma_first || fits_commas())) {
      choice_.separator = ',';
    }
    if (choice_.backslashes == Backslashes::plain && choice_.has_escapes != false) {
      text_->rewind(0);
      guess = guess_backslashes(*text_).value_or(BackslashGuess());
      choice_.backslashes = guess.backslashes;
    }
  }
  Reading reading = choose_reading();
  if (guess.matters) reading.guessed_escapes = guess.backslashes;
  if (!guess.note.empty()) reading.notes.push_back(text_->name() + ": " + guess.note);
  return reading;
}

RecordFile::Reading RecordFile::choose_reading() {
  Reading whole = read_after(choice_.title_lines.value_or(0));
  if (whole.is_flawless() || choice_.title_lines || choice_.skip == 0) return whole;
  // Most rows fit the first line, so it is the header and no title. If `skip` left it out, a record
  // would take its place.
  if (whole.has_header && whole.good > whole.problems.count) return whole;
  // A file that cannot be read has no records to count, so `skip` can only mean lines.
  Reading rest = read_after(choice_.skip);
  if (rest.is_flawless() && rest.good == 0) return whole;
  return rest;
}

/// Reads the file as its name and its contents suggest. If that fails, tries to take its lines
/// literally, because scripts rely on every file of valid lines being accepted.
RecordFile::Reading RecordFile::read_after(std::uint64_t title_lines) {
  Reading usual{.title_lines = title_lines};
  auto done = find_format(usual);
  if (done) done = check(usual);
  if (!done) usual.refusal = done.error();
  if (usual.is_flawless() || !may_read_literally(usual)) return usual;
  Reading literal{.title_lines = title_lines,
                  .is_literal = true,
                  .format = usual.format == Format::csv ? Format::tsv : usual.format};
  const bool seems_csv = usual.format == Format::csv && usual.shape.separator != '\t';
  if (seems_csv) {
    literal.notes.push_back(text_->name() +
                            " is read as TSV, with tabs between its fields. --format tsv confirms "
                            "that, and --separator reads it as CSV");
  }
  if (!check(literal) || literal.good == 0) return usual;
  if (literal.is_flawless()) return literal;
  const bool is_better = (usual.refusal || literal.good > usual.good) &&
                         (!seems_csv || literal.good > literal.problems.count);
  if (is_better && choice_.skips_bad_lines) return literal;
  return usual;
}

bool RecordFile::may_read_literally(const Reading& usual) const {
  if (!choice_.list.empty() || choice_.backslashes != Backslashes::plain ||
      !choice_.column_names.empty() || !choice_.number_columns.empty()) {
    return false;
  }
  if (usual.format == Format::json_lines) {
    // If a file of several lines per object is cut off, its lines would only hide that.
    return choice_.has_escapes != true &&
           (choice_.source == DumpSource::none || choice_.skips_bad_lines);
  }
  if (choice_.source != DumpSource::none) return false;
  // These options say that the file is no export, and each doubt about it needs an answer.
  const bool is_described = choice_.format == Format::csv || choice_.separator != '\0' ||
                            choice_.has_escapes || choice_.has_header || choice_.has_columns();
  return !is_described && !usual.defies_literal && choice_.encoding.empty() &&
         (text_->encoding().empty() || text_->encoding() == "UTF-8");
}

/// Suggests --skip if the first lines seem to be a title. Otherwise returns an empty string.
std::string RecordFile::title_advice(const Reading& failed) {
  if (failed.rules_out_title) return {};
  const bool begins_well = begins_well_after(failed.title_lines, 1);
  for (std::uint64_t more = 1; more <= title_lines_most; ++more) {
    // A title may look like a record, but the rows below it then have another number of fields.
    const bool rest_is_bad = !failed.refusal && failed.good <= more && failed.problems.count > more;
    const std::uint64_t lines = failed.title_lines + more;
    if ((begins_well && !rest_is_bad) || !begins_well_after(lines, records_after_title)) continue;
    return "To leave out " + first_lines(lines) + " as a title, use " +
           (choice_.title_lines ? "--skip-lines " : "--skip ") + std::to_string(lines);
  }
  return {};
}

bool RecordFile::begins_well_after(std::uint64_t title_lines, std::uint64_t entries) {
  Reading reading{.title_lines = title_lines, .has_escapes = false};
  if (!find_format(reading)) return false;
  const auto reader = start(reading);
  if (!reader) return false;
  std::uint64_t good = 0;
  std::uint64_t bad = 0;
  for (FileEntry entry; good + bad < entries;) {
    const auto got = (*reader)->next(entry);
    if (!got || !*got) break;
    if (good == 0 && !entry.problem.empty()) return false;
    ++(entry.problem.empty() ? good : bad);
  }
  return good > bad;
}

Result<void> RecordFile::find_format(Reading& reading) {
  text_->rewind(reading.title_lines);
  const auto read = text_->read();
  if (!read) return std::unexpected(read.error());
  const std::string head(*read);
  const auto by_name = choice_.separator == '\0' ? format_of(choice_.path) : Format::csv;
  Format& format = reading.format = choice_.format.value_or(by_name.value_or(Format::tsv));
  const bool is_declared = choice_.format || choice_.separator != '\0';
  const std::string_view line = first_line(head);
  if (!choice_.format && format == Format::tsv) format = format_of_line(line);
  // A file may be named .csv although tabs separate its fields. For example, `coterie export` may
  // have written it.
  const bool has_tabs = line.contains('\t') && !has_csv_separator(line);
  if (!is_declared && format == Format::csv && has_tabs) format = Format::tsv;
  reading.defies_literal = defies_literal_reading(head, format);
  if (format == Format::csv) {
    const auto rest = text_->read();
    if (!rest) return std::unexpected(rest.error());
    const auto shape = find_shape(text_->name(), head, rest->empty(), choice_.separator);
    if (!shape) return std::unexpected(shape.error());
    reading.shape = *shape;
    if (!is_declared && shape->separator == '\t') format = Format::tsv;
    if (format == Format::csv && shape->has_blanks && choice_.backslashes == Backslashes::plain) {
      reading.notes.push_back(
          text_->name() +
          ": blanks around fields are removed, because a blank follows each separator. To "
          "keep the blanks of a field, put it in quotation marks");
    }
  }
  const bool names_columns = !choice_.column_names.empty() || !choice_.number_columns.empty();
  if (format == Format::json_lines ? names_columns : !choice_.list.empty()) {
    return fail(ErrorCode::invalid_argument,
                format == Format::json_lines
                    ? "--columns and --numbers are for tables, and " + text_->name() + " is JSON"
                    : "--list is for JSON, and " + text_->name() + " is a table");
  }
  if (format != Format::csv && choice_.backslashes != Backslashes::plain) {
    return fail(ErrorCode::invalid_argument,
                "--escapes quoted, once and twice are for CSV, and " + text_->name() +
                    " is not read as CSV; --separator reads it as CSV");
  }
  if (format == Format::tsv || choice_.has_escapes != true) return {};
  return fail(ErrorCode::invalid_argument,
              "--escapes yes is for TSV only, and " + text_->name() + " is read as " +
                  (format == Format::csv ? "CSV" : "JSON") + "; --format tsv reads it as TSV");
}

/// Reads all records, and counts the good and the bad ones.
Result<void> RecordFile::check(Reading& reading) {
  if (reading.format == Format::tsv) {
    if (auto good = read_tsv(reading); !good) return good;
  }
  const auto reader = start(reading);
  if (!reader) return std::unexpected(reader.error());
  for (FileEntry entry;;) {
    const auto got = (*reader)->next(entry);
    if (!got) return std::unexpected(got.error());
    if (!*got) return {};
    if (reading.good + reading.problems.count == 0) {
      reading.rules_out_title = entry.is_parsed && !entry.problem.empty();
    }
    if (entry.problem.empty()) {
      ++reading.good;
      reading.needs_unique_keys |= may_repeat_keys(choice_, entry.record);
      reading.keys.add(entry.record, entry.unpadded,
                       choice_.has_columns() || choice_.has_dump_options());
      reading.has_plain_keys = reading.has_plain_keys || entry.record.sort_key.empty();
      reading.has_typed_values |= entry.record.type != client::ValueType::text;
    } else if (++reading.problems.count <= problems_shown) {
      reading.problems.first.push_back(text_->name() + ", line " + std::to_string(entry.line) +
                                       ": " + entry.problem);
    }
  }
}

Result<void> RecordFile::read_tsv(Reading& reading) {
  text_->rewind(reading.title_lines);
  auto how =
      read_tsv_how(*text_, {.has_escapes = choice_.has_escapes,
                            .is_declared = choice_.format.has_value(),
                            .has_columns = choice_.has_columns() || choice_.has_header == true,
                            .is_literal = reading.is_literal});
  if (!how) return std::unexpected(how.error());
  reading.has_escapes = how->has_escapes;
  std::ranges::move(how->notes, std::back_inserter(reading.notes));
  if (how->has_quotes) {
    reading.format = Format::csv;
    reading.shape = {.separator = '\t'};
  }
  return {};
}

/// Goes back to the beginning of the file and makes a reader for it.
Result<std::unique_ptr<EntryReader>> RecordFile::start(Reading& reading) {
  auto lines = start_format(reading);
  if (!lines) return lines;
  std::unique_ptr<EntryReader> records = std::move(*lines);
  if (choice_.sorts_numbers) records = with_padded_numbers(std::move(records));
  return with_redis_records(std::move(records), reading.collections);
}

Result<std::unique_ptr<EntryReader>> RecordFile::start_format(Reading& reading) {
  text_->rewind(reading.title_lines);
  if (reading.format != Format::json_lines) return start_table(reading);
  if (reading.is_literal || is_cqlsh_table_) {
    return read_json_lines(*text_, choice_, reading.remarks, is_cqlsh_table_);
  }
  return read_objects(*text_, choice_, reading.remarks);
}

Result<std::unique_ptr<EntryReader>> RecordFile::start_table(Reading& reading) {
  const auto rows = [&]() -> std::unique_ptr<Rows> {
    if (choice_.backslashes != Backslashes::plain) {
      return std::make_unique<BackslashRows>(*text_, reading.shape.separator, choice_.backslashes);
    }
    if (reading.format == Format::csv) {
      return std::make_unique<CsvRows>(*text_, reading.shape, choice_.skips_bad_lines);
    }
    return std::make_unique<TsvRows>(Lines(*text_, reading.is_literal), reading.has_escapes);
  };
  Row first;
  auto table = rows();
  auto got = table->next(first);
  // A row that is not CSV cannot say how many columns there are.
  const bool is_first_bad = reading.format == Format::csv && !first.problem.empty();
  while (is_first_bad && got && *got && !first.problem.empty()) got = table->next(first);
  if (!got) return std::unexpected(got.error());
  auto columns = *got ? Columns::choose(choice_, reading.format, first) : Columns();
  if (!columns) {
    return fail(ErrorCode::invalid_argument, text_->name() + ": " + columns.error().message);
  }
  if (is_first_bad && columns->has_header()) {
    return fail(ErrorCode::invalid_argument, text_->name() + ": its header is not valid CSV");
  }
  const auto add_note = [&](const std::string& text) {
    const std::string note = text_->name() + ": " + text;
    if (std::ranges::count(reading.notes, note) == 0) reading.notes.push_back(note);
  };
  if (!columns->note().empty()) add_note(columns->note());
  reading.has_header = columns->has_header();
  // Without chosen columns, the note of a CSV file is about its first line already.
  const bool is_in_doubt = !reading.has_header && !choice_.has_header && choice_.skip == 0 &&
                           (reading.format == Format::tsv || columns->note().empty());
  if (is_in_doubt && choice_.column_names.empty()) {
    if (looks_like_title(first, next_rows(*table, rows_below_title))) add_note(title_warning);
  } else if (!choice_.value) {
    const std::string advice = columns->number_advice(next_rows(*table, rows_with_numbers));
    if (!advice.empty()) reading.import_advice = text_->name() + ": " + advice;
  }
  text_->rewind(reading.title_lines);
  table = rows();
  if (reading.has_header) got = table->next(first);
  if (!got) return std::unexpected(got.error());
  return read_table(std::move(table), std::move(*columns));
}

Result<std::optional<FileRecord>> RecordFile::next() {
  for (FileEntry entry;; --bad_left_) {
    const auto got = reader_->next(entry);
    if (got && !*got) return std::nullopt;
    last_line_ = entry.line;
    last_unpadded_ = entry.unpadded;
    if (got && entry.problem.empty()) return std::move(entry.record);
    if (got && bad_left_ > 0) continue;
    return fail(ErrorCode::io, text_->name() + " has changed while the command read it: " +
                                   (got ? entry.problem : got.error().message));
  }
}

}  // namespace coterie::tool
