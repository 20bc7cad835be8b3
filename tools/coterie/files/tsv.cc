#include "tools/coterie/files/tsv.h"

#include <algorithm>
#include <cstddef>

#include "tools/coterie/files/json.h"

namespace coterie::tool {

void append_escaped(std::string& out, BytesView field) {
  for (const char next : field) {
    if (const char* escape = short_escape(next)) {
      out += escape;
    } else {
      out += next;
    }
  }
}

std::string to_tsv(const FileRecord& record) {
  std::string line;
  line.reserve(record.key.size() + record.sort_key.size() + record.value.size() + 2);
  append_escaped(line, record.key);
  line.push_back('\t');
  const bool is_typed = record.type != client::ValueType::text;
  if (!record.sort_key.empty() || !record.stored.empty() || is_typed) {
    append_escaped(line, record.sort_key);
    line.push_back('\t');
  }
  if (is_typed) {
    append_escaped(line, readable_value(record.type, record.value));
    return line.append("\t").append(tsv_type_prefix).append(merging::name_of(record.type));
  }
  append_escaped(line, record.value);
  if (!record.stored.empty()) line += '\t' + record.stored;
  return line;
}

Result<Bytes> unescape_tsv(std::string_view field) {
  Bytes out;
  out.reserve(field.size());
  for (;;) {
    const std::size_t escape = std::min(field.find('\\'), field.size());
    out.append(field.substr(0, escape));
    if (escape == field.size()) return out;
    constexpr std::string_view letters = "tnr\\";
    constexpr std::string_view meanings = "\t\n\r\\";
    const std::size_t letter =
        escape + 1 < field.size() ? letters.find(field[escape + 1]) : std::string_view::npos;
    if (letter == std::string_view::npos) {
      return fail(ErrorCode::invalid_argument,
                  "only t, n, r or a backslash may follow a backslash; write a single backslash "
                  "as \\\\");
    }
    out.push_back(meanings[letter]);
    field.remove_prefix(escape + 2);
  }
}

}  // namespace coterie::tool
