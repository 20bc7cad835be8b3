#include "node/index/json_fields.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <optional>
#include <utility>

#include "node/index/terms.h"
#include "ring/index.h"

namespace coterie::index {
namespace {

constexpr std::size_t kept_nodes = 8192;

bool is_json_blank(char byte) {
  return byte == ' ' || byte == '\n' || byte == '\r' || byte == '\t';
}

bool ends_word(char byte) {
  return is_json_blank(byte) || byte == ',' || byte == ']' || byte == '}' || byte == '[' ||
         byte == '{' || byte == ':' || byte == '"';
}

/// Returns the code of the escape \uXXXX at the start of `text`.
std::optional<std::uint32_t> escaped_code(BytesView text) {
  std::uint32_t code = 0;
  if (text.size() < 6 || !text.starts_with("\\u")) return std::nullopt;
  const char* const end = text.data() + 6;
  if (std::from_chars(text.data() + 2, end, code, 16).ptr != end) return std::nullopt;
  return code;
}

/// Half a surrogate pair gets three bytes, like any other code of its size.
void append_code(Bytes& out, std::uint32_t code) {
  const unsigned further = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
  constexpr std::array<std::uint32_t, 4> marks = {0, 0xc0, 0xe0, 0xf0};
  out += static_cast<char>(marks.at(further) | code >> (6 * further));
  for (unsigned left = further; left > 0; --left) {
    out += static_cast<char>(0x80 | (code >> (6 * (left - 1)) & 0x3f));
  }
}

/// Appends the character of the escape at the start of `text`, and returns the escape's length. An
/// unknown escape stands for itself.
std::size_t append_escaped(Bytes& out, BytesView text) {
  const auto code = escaped_code(text);
  if (!code) {
    const std::size_t known = BytesView("\"\\/bfnrt").find(text[1]);
    out += known == BytesView::npos ? text.substr(0, 2)
                                    : BytesView("\"\\/\b\f\n\r\t").substr(known, 1);
    return 2;
  }
  const std::uint32_t low = escaped_code(text.substr(6)).value_or(0);
  const bool is_pair = *code >> 10 == 0x36 && low >> 10 == 0x37;
  append_code(out, is_pair ? 0x10000 + ((*code & 0x3ff) << 10 | (low & 0x3ff)) : *code);
  return is_pair ? 12 : 6;
}

/// Returns nullopt for null and for unknown words.
std::optional<Bytes> encode_word(BytesView word) {
  if (word == "true" || word == "false") return encode_truth(word == "true");
  // Python and Java write the infinities like this.
  if (word == "Infinity") return encode_decimal("1e999");
  if (word == "-Infinity") return encode_decimal("-1e999");
  return is_json_number(word) ? encode_decimal(word) : std::nullopt;
}

/// Returns the position in an array that a part of a path names.
std::optional<std::size_t> position_named(std::string_view name) {
  std::size_t position = 0;
  const auto [end, error] = std::from_chars(name.data(), name.data() + name.size(), position);
  if (error != std::errc() || end != name.data() + name.size()) return std::nullopt;
  return name.size() == 1 || name[0] != '0' ? std::optional(position) : std::nullopt;
}

std::string_view path_after(std::string_view path, std::size_t name_bytes) {
  return path.substr(std::min(name_bytes + 1, path.size()));
}

}  // namespace

/// It does not recurse, so the depth of a value needs no limit.
class JsonFields::Parser {
 public:
  Parser(BytesView text, std::vector<Node>& nodes) : text_(text), nodes_(nodes) {}

  bool run() {
    for (;;) {
      if (take('{') || take('[')) {
        open(text_[at_ - 1] == '{' ? Kind::object : Kind::array);
        if (next() != closer()) {
          if (!read_name()) return false;
          continue;
        }
      } else if (!read_text() && !read_word()) {
        return false;
      }
      while (open_ != outside && take(closer())) close();
      if (open_ == outside) return next() == '\0' && at_ == text_.size();
      if (!take(',') || !read_name()) return false;
    }
  }

 private:
  static constexpr Place outside = UINT32_MAX;

  /// Skips blanks. Returns the next byte, or 0 at the end.
  char next() {
    while (at_ < text_.size() && is_json_blank(text_[at_])) ++at_;
    return at_ < text_.size() ? text_[at_] : '\0';
  }
  bool take(char byte) {
    if (next() != byte) return false;
    ++at_;
    return true;
  }
  [[nodiscard]] char closer() const { return nodes_[open_].kind == Kind::object ? '}' : ']'; }
  void open(Kind kind) {
    nodes_.push_back({.kind = kind, .begin = open_});
    open_ = static_cast<Place>(nodes_.size() - 1);
  }
  void close() {
    nodes_[open_].size = static_cast<std::uint32_t>(nodes_.size() - open_ - 1);
    open_ = nodes_[open_].begin;
  }
  void add(Kind kind, std::size_t end) {
    nodes_.push_back(
        {kind, static_cast<std::uint32_t>(at_), static_cast<std::uint32_t>(end - at_)});
    at_ = end;
  }

  /// Reads what comes before a value in the open container.
  bool read_name() { return nodes_[open_].kind == Kind::array || (read_text() && take(':')); }

  bool read_text() {
    if (next() != '"') return false;
    for (std::size_t end = text_.find('"', at_ + 1); end != BytesView::npos;
         end = text_.find('"', end + 1)) {
      const std::size_t backslashes = end - 1 - text_.find_last_not_of('\\', end - 1);
      if (backslashes % 2 == 1) continue;
      ++at_;
      add(Kind::text, end);
      ++at_;
      return true;
    }
    return false;
  }

  bool read_word() {
    std::size_t end = at_;
    while (end < text_.size() && !ends_word(text_[end])) ++end;
    const BytesView word = text_.substr(at_, end - at_);
    add(Kind::word, end);
    return open_ == outside ? word == "null" || encode_word(word).has_value() : !word.empty();
  }

  BytesView text_;
  std::vector<Node>& nodes_;
  std::size_t at_ = 0;
  Place open_ = outside;
};

bool JsonFields::parse(BytesView value) {
  if (value.starts_with("\xef\xbb\xbf")) value.remove_prefix(3);  // a byte order mark
  value_ = value;
  nodes_.clear();
  if (!Parser(value, nodes_).run()) nodes_.clear();
  return !nodes_.empty();
}

JsonFields::Place JsonFields::after(Place place) const {
  const Node& node = nodes_[place];
  return place + 1 + (node.kind == Kind::object || node.kind == Kind::array ? node.size : 0);
}

/// Returns a text without its escapes. The result points into the value or into `room`.
BytesView JsonFields::text_at(Place place, Bytes& room) const {
  BytesView rest = value_.substr(nodes_[place].begin, nodes_[place].size);
  if (!rest.contains('\\')) return rest;
  room.clear();
  for (std::size_t at = rest.find('\\'); at != BytesView::npos; at = rest.find('\\')) {
    room += rest.substr(0, at);
    rest.remove_prefix(at + append_escaped(room, rest.substr(at)));
  }
  return room += rest;
}

bool JsonFields::has_member(Place place, std::string_view name) const {
  if (nodes_[place].kind != Kind::object) return false;
  Bytes room;
  for (Place at = place + 1; at < after(place); at = after(at + 1)) {
    if (text_at(at, room) == name) return true;
  }
  return false;
}

/// Visits each value once at most. The length of the path limits the depth of the recursion.
template <class Visit>
void JsonFields::walk(Place place, std::string_view path, const Visit& visit) const {
  const Kind kind = nodes_[place].kind;
  if (kind == Kind::array) return walk_array(place, path, visit);
  if (path.empty()) return visit(place);
  if (kind == Kind::object) walk_object(place, path, visit);
}

template <class Visit>
void JsonFields::walk_array(Place array, std::string_view path, const Visit& visit) const {
  const std::string_view name = path.substr(0, path.find('.'));
  const Place end = after(array);
  Place named = end;
  if (auto position = position_named(name)) {
    for (named = array + 1; named<end&& * position> 0; --*position) named = after(named);
    if (named < end && has_member(named, name)) named = end;
  }
  for (Place at = array + 1; at < end;) {
    if (at != named && nodes_[at].kind == Kind::array) {
      ++at;  // its elements count as those of the outer array
      continue;
    }
    walk(at, at == named ? path_after(path, name.size()) : path, visit);
    at = after(at);
  }
}

template <class Visit>
void JsonFields::walk_object(Place object, std::string_view path, const Visit& visit) const {
  // Several names may fit the path, such as "log" and "log.level". They differ in their lengths.
  std::vector<std::pair<std::size_t, Place>> fitting;
  Bytes room;
  for (Place at = object + 1; at < after(object); at = after(at + 1)) {
    const BytesView name = text_at(at, room);
    if (!path.starts_with(name) || (path.size() > name.size() && path[name.size()] != '.'))
      continue;
    std::erase_if(fitting, [&name](const auto& each) { return each.first == name.size(); });
    fitting.emplace_back(name.size(), at + 1);
  }
  for (const auto& [name_bytes, value] : fitting) walk(value, path_after(path, name_bytes), visit);
}

JsonFields::Others JsonFields::add_values(std::string_view path, std::vector<Bytes>& out,
                                          Place from) const {
  Others others;
  if (nodes_.empty()) return others;
  Bytes room;
  walk(from, path == whole_value_field ? "" : path, [&](Place place) {
    const Node& node = nodes_[place];
    if (node.kind == Kind::text) return out.push_back(encode_text(text_at(place, room)));
    const BytesView word = node.kind == Kind::word ? value_.substr(node.begin, node.size) : "";
    if (auto encoded = encode_word(word)) return out.push_back(*std::move(encoded));
    (word == "null" ? others.has_null : others.has_unfit) = true;
  });
  return others;
}

std::vector<JsonFields::Place> JsonFields::objects_at(std::string_view path) const {
  std::vector<Place> out;
  if (nodes_.empty()) return out;
  walk(0, path, [&](Place place) {
    if (nodes_[place].kind == Kind::object) out.push_back(place);
  });
  return out;
}

void JsonFields::release() {
  nodes_.clear();
  if (nodes_.capacity() > kept_nodes) nodes_.shrink_to_fit();
}

}  // namespace coterie::index
