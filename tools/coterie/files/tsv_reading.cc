#include "tools/coterie/files/tsv_reading.h"

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <utility>

#include "base/utf8.h"
#include "tools/coterie/files/excerpt.h"
#include "tools/coterie/files/lines.h"
#include "tools/coterie/files/tsv.h"

namespace coterie::tool {
namespace {

constexpr std::string_view mark = "\xef\xbb\xbf";

/// Identifies a field in error messages and warnings, by its line number and the start of its text.
struct Place {
  std::uint64_t line = 0;
  std::string text;
};

/// The ambiguities found in a TSV file. For each kind of ambiguity, only the first affected field
/// is recorded.
struct Findings {
  bool has_windows_ends = false;
  std::optional<Place> lone_return;
  std::optional<Place> mark_within;
  std::optional<Place> not_utf8;
  std::optional<Place> escape;
  std::optional<Place> wrong_escape;
  std::optional<Place> quoted;
};

/// Finds the first field of a line for which `test` returns true, and records it in `found`. `test`
/// receives the field, and the rest of the line from the start of that field.
template <typename Test>
void look(std::optional<Place>& found, const Lines::Line& line, const Test& test) {
  std::string_view rest = line.text;
  while (!found) {
    const std::size_t end = std::min(rest.find('\t'), rest.size());
    if (test(rest.substr(0, end), rest)) found = Place{line.number, excerpt(rest.substr(0, end))};
    if (end == rest.size()) return;
    rest.remove_prefix(end + 1);
  }
}

/// Returns true if the field starts with a quote that is closed in this field or a later one. Later
/// fields count because quoted text may contain tabs.
bool begins_quoted(std::string_view field, std::string_view rest) {
  return field.starts_with('"') && rest.size() > 1 &&
         (rest.ends_with('"') || rest.find("\"\t", 1) != std::string_view::npos);
}

void look_at(const Lines::Line& line, Findings& found) {
  const std::string_view text = line.text;
  const auto has = [](char byte) {
    return [byte](std::string_view field, std::string_view) { return field.contains(byte); };
  };
  if (line.whole.ends_with("\r\n")) found.has_windows_ends = true;
  if (text.contains('\r')) look(found.lone_return, line, has('\r'));
  if (text.starts_with(mark)) look(found.mark_within, line, [](auto, auto) { return true; });
  if (!found.not_utf8 && !is_utf8(text)) {
    look(found.not_utf8, line, [](auto field, auto) { return !is_utf8(field); });
  }
  if (!found.wrong_escape && text.contains('\\')) {
    look(found.escape, line, has('\\'));
    look(found.wrong_escape, line, [](auto field, auto) { return !unescape_tsv(field); });
  }
  if (!found.quoted && text.contains('"')) look(found.quoted, line, begins_quoted);
}

/// Decides how to read the ambiguous parts of a TSV file, for example whether a backslash begins an
/// escape. It may also warn the user or refuse the file.
class Judge {
 public:
  Judge(const Text& text, const Findings& found, const TsvChoice& choice)
      : text_(text), found_(found), choice_(choice) {}

  Result<TsvReading> judge() {
    if (text_.encoding() != "bytes") judge_bytes();
    if (text_.has_mark() && text_.encoding() == "UTF-8" && has_form_of_export()) {
      reading_.notes.push_back(text_.name() +
                               " begins with a byte-order mark, which is left out. If it belongs "
                               "to the first key, use --encoding bytes");
    }
    reading_.has_escapes = choice_.has_escapes.value_or(true);
    if (found_.escape && !choice_.has_escapes) judge_backslashes();
    if (found_.quoted && !choice_.is_declared) judge_quotes();
    if (refusal_) return std::unexpected(*refusal_);
    return std::move(reading_);
  }

 private:
  void judge_bytes() {
    if (found_.lone_return && choice_.is_literal) {
      note(*found_.lone_return,
           "has a carriage return in it, which is stored. If it ends a line, save the file with "
           "one kind of line ends");
    } else if (found_.lone_return) {
      refuse(*found_.lone_return,
             "has a carriage return in it. Write it \\r if it belongs there, or save the file with "
             "one kind of line ends; --encoding bytes stores it as it is");
    }
    if (found_.mark_within && may_be_exported()) {
      note(*found_.mark_within,
           "begins with a byte-order mark, which is stored as a part of the key. If it is there "
           "because files were joined, remove it");
    } else if (found_.mark_within) {
      refuse(*found_.mark_within,
             "begins with a byte-order mark, probably because files were joined. Remove it, or "
             "store it as a part of the key with --encoding bytes");
    }
    if (!found_.not_utf8) return;
    if (may_be_exported()) {
      note(*found_.not_utf8,
           std::string("is not UTF-8. Its bytes are stored as they are. ") + encoding_help);
    } else {
      refuse(*found_.not_utf8, std::string("is not UTF-8. ") + encoding_help + bytes_help);
    }
  }

  void judge_backslashes() {
    if (may_be_exported()) {
      note(
          *found_.escape,
          "has a backslash. \\t is read as a tab, \\n as a line feed, \\r as a carriage return and "
          "\\\\ as a backslash. If a backslash is just a backslash, use --escapes no");
    } else {
      refuse(
          found_.wrong_escape.value_or(*found_.escape),
          "has a backslash. Use --escapes no if it is just a backslash, and --escapes yes if \\t "
          "is a tab, \\n a line feed, \\r a carriage return and \\\\ a backslash");
    }
  }

  void judge_quotes() {
    // Only spreadsheets quote fields, and they never write backslash escapes. So in a file with
    // escapes, quotation marks are part of the data.
    reading_.has_quotes = !may_be_exported() && choice_.has_escapes != true;
    note(
        *found_.quoted,
        reading_.has_quotes
            ? "is in quotation marks, which are left out, as a spreadsheet has added them. If they "
              "belong to the text, use --format tsv"
            : "is in quotation marks, which are stored, too. If a spreadsheet has added them, use "
              "--format csv");
  }

  [[nodiscard]] bool may_be_exported() const {
    return choice_.is_literal || (text_.encoding().empty() && has_form_of_export());
  }
  [[nodiscard]] bool has_form_of_export() const {
    return !choice_.has_columns && !found_.has_windows_ends && !found_.lone_return &&
           !found_.wrong_escape;
  }

  [[nodiscard]] std::string about(const Place& place, const std::string& what) const {
    return text_.name() + ", line " + std::to_string(place.line) + ": " + place.text + " " + what;
  }
  void note(const Place& place, const std::string& what) {
    reading_.notes.push_back(about(place, what));
  }
  void refuse(const Place& place, const std::string& why) {
    if (refusal_) return;
    refusal_ = Error{.code = ErrorCode::invalid_argument, .message = about(place, why)};
  }

  const Text& text_;
  const Findings& found_;
  const TsvChoice& choice_;
  TsvReading reading_;
  std::optional<Error> refusal_;
};

}  // namespace

Result<TsvReading> read_tsv_how(Text& text, const TsvChoice& choice) {
  Findings found;
  Lines lines(text, choice.is_literal);
  for (;;) {
    auto line = lines.next();
    if (!line) return std::unexpected(line.error());
    if (!*line) break;
    look_at(**line, found);
  }
  return Judge(text, found, choice).judge();
}

}  // namespace coterie::tool
