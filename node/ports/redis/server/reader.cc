#include "node/ports/redis/server/reader.h"

#include <algorithm>
#include <charconv>
#include <optional>
#include <string>
#include <utility>

#include "base/limits/redis_limits.h"
#include "node/ports/redis/formats/numbers.h"

namespace coterie::redis {
namespace {

constexpr BytesView blanks = " \t\r\n\v\f";
constexpr std::size_t idle_buffer_bytes = 4096;
constexpr std::size_t later_piece_bytes = 32U << 10;

std::unexpected<Bytes> protocol_error(const Bytes& what) {
  return std::unexpected("ERR Protocol error: " + what);
}

/// A parsed RESP length line, such as "$5\r\n".
struct LengthLine {
  std::size_t bytes = 0;               // the line's size, including "\r\n"; 0 if incomplete
  std::optional<std::int64_t> length;  // the number in the line; nullopt if malformed
};

LengthLine length_line(BytesView text) {
  constexpr std::size_t longest = 24;
  const std::size_t end = text.substr(0, longest).find('\n');
  if (end == BytesView::npos) return {.bytes = text.size() < longest ? 0 : longest};
  if (text[end - 1] != '\r') return {.bytes = end + 1};
  return {.bytes = end + 1, .length = read_integer(text.substr(1, end - 2))};
}

char take_byte(BytesView& line) {
  const char first = line.front();
  line.remove_prefix(1);
  return first;
}

/// Consumes the escape sequence that follows a backslash, and returns the byte that it stands for.
char take_escaped(BytesView& line) {
  const char first = take_byte(line);
  unsigned char byte = 0;
  if (first == 'x' && line.size() >= 2 &&
      std::from_chars(line.data(), line.data() + 2, byte, 16).ptr == line.data() + 2) {
    line.remove_prefix(2);
    return static_cast<char>(byte);
  }
  const std::size_t known = BytesView("nrtba").find(first);
  return known == BytesView::npos ? first : "\n\r\t\b\a"[known];
}

/// Consumes one word of an inline command. Returns nullopt if its quoting is invalid.
std::optional<Bytes> take_inline_word(BytesView& line) {
  const auto is_at_end = [&line] { return line.empty() || blanks.contains(line[0]); };
  Bytes word;
  while (!is_at_end() && line[0] != '"' && line[0] != '\'') word += take_byte(line);
  if (is_at_end()) return word;
  const char quote = take_byte(line);
  while (!line.empty()) {
    const char next = take_byte(line);
    if (next == quote) return is_at_end() ? std::optional(word) : std::nullopt;
    const bool escapes = next == '\\' && !line.empty() && (quote == '"' || line[0] == quote);
    word += escapes ? take_escaped(line) : next;
  }
  return std::nullopt;
}

}  // namespace

void Reader::feed(BytesView bytes) {
  received_bytes_ += bytes.size();
  if (later_.empty() && buffered_bytes() < limits::redis_window_bytes) return add_to_buffer(bytes);
  if (later_.empty() || later_.back().size() >= later_piece_bytes) later_.emplace_back();
  later_.back() += bytes;
  later_bytes_ += bytes.size();
}

void Reader::add_to_buffer(BytesView bytes) {
  if (begin_ >= buffered_bytes()) buffer_.erase(0, std::exchange(begin_, 0));
  buffer_ += bytes;
}

std::expected<std::span<const BytesView>, Bytes> Reader::peek() {
  words_.clear();
  while (progress_.has_value() && !*progress_) {
    if (buffered_bytes() > 0) progress_ = buffer_[begin_] == '*' ? read_array() : read_inline();
    if (!progress_.has_value()) break;
    if (*progress_) {
      if (places_.empty()) pop();
    } else if (later_.empty()) {
      release_memory();
      return {};
    } else {
      add_to_buffer(later_.front());
      later_bytes_ -= later_.front().size();
      later_.pop_front();
    }
  }
  if (!progress_.has_value()) return std::unexpected(progress_.error());
  for (const Place& place : places_) {
    words_.emplace_back(buffer_.data() + begin_ + place.at, place.size);
  }
  return words_;
}

void Reader::pop() {
  begin_ += std::exchange(read_, 0);
  progress_ = false;
  places_.clear();
}

/// Frees buffer memory that was allocated for earlier, large commands.
void Reader::release_memory() {
  if (begin_ == 0) return;
  buffer_.erase(0, std::exchange(begin_, 0));
  if (buffer_.capacity() <= idle_buffer_bytes) return;
  buffer_.shrink_to_fit();
  places_.shrink_to_fit();
  words_.shrink_to_fit();
}

Reader::Progress Reader::read_array() {
  if (read_ == 0) {
    const LengthLine line = length_line(unread());
    if (line.bytes == 0) return false;
    if (!line.length || std::cmp_greater(*line.length, limits::redis_command_words)) {
      return protocol_error("invalid multibulk length");
    }
    // Redis ignores an array with a negative length.
    count_ = static_cast<std::size_t>(std::max<std::int64_t>(*line.length, 0));
    read_ = line.bytes;
  }
  while (places_.size() < count_) {
    const BytesView rest = unread();
    if (rest.empty()) return false;
    if (rest[0] != '$') return protocol_error("expected '$', got '" + Bytes(1, rest[0]) + "'");
    const LengthLine line = length_line(rest);
    if (line.bytes == 0) return false;
    if (!line.length || *line.length < 0) return protocol_error("invalid bulk length");
    const auto size = static_cast<std::size_t>(*line.length);
    const std::size_t whole = line.bytes + size + 2;
    if (read_ + whole > limits::redis_large_command_bytes) {
      return protocol_error("invalid bulk length; a command may have " +
                            std::to_string(limits::redis_large_command_bytes) + " bytes");
    }
    if (rest.size() < whole) return false;
    if (rest.substr(whole - 2, 2) != "\r\n") return protocol_error("invalid bulk length");
    places_.push_back({.at = read_ + line.bytes, .size = size});
    read_ += whole;
  }
  return true;
}

Reader::Progress Reader::read_inline() {
  const std::size_t end = unread().find('\n');
  read_ += end == BytesView::npos ? unread().size() : end + 1;
  if (read_ > limits::redis_inline_bytes) return protocol_error("too big inline request");
  if (end == BytesView::npos) return false;
  BytesView line = BytesView(buffer_).substr(begin_, read_);
  while (true) {
    line.remove_prefix(std::min(line.find_first_not_of(blanks), line.size()));
    if (line.empty()) return true;
    const std::size_t at = read_ - line.size();
    const auto word = take_inline_word(line);
    if (!word) return protocol_error("unbalanced quotes in request");
    // Unquoting never makes a word longer, so the result can overwrite the quoted text.
    std::ranges::copy(*word, buffer_.data() + begin_ + at);
    places_.push_back({.at = at, .size = word->size()});
  }
}

}  // namespace coterie::redis
