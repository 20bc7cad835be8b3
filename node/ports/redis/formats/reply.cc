#include "node/ports/redis/formats/reply.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <string>

#include "node/ports/redis/formats/numbers.h"

namespace coterie::redis {

void Reply::integer(std::int64_t value) {
  line(':', std::to_string(value));
}

void Reply::boolean(bool value) {
  if (version_ == Version::resp2) return integer(value ? 1 : 0);
  line('#', value ? "t" : "f");
}

void Reply::number(double value) {
  decimal(print_number(value));
}

void Reply::verbatim(BytesView format, BytesView text) {
  if (version_ == Version::resp2) return bulk(text);
  head('=', text.size() + 4);
  out_ += (Bytes(format.substr(0, 3)) + "   ").substr(0, 3) + ':';
  out_ += text;
  out_ += "\r\n";
}

void Reply::bulk(BytesView bytes) {
  head('$', bytes.size());
  out_ += bytes;
  out_ += "\r\n";
}

void Reply::null() {
  out_ += version_ == Version::resp2 ? "$-1\r\n" : "_\r\n";
}

void Reply::null_array() {
  out_ += version_ == Version::resp2 ? "*-1\r\n" : "_\r\n";
}

void Reply::map(std::size_t pairs) {
  if (version_ == Version::resp2) return head('*', 2 * pairs);
  head('%', pairs);
}

void Reply::head(char type, std::size_t size) {
  constexpr std::size_t most_digits = 20;
  std::array<char, 1 + most_digits + 2> text{type};
  char* end = std::to_chars(text.data() + 1, text.data() + 1 + most_digits, size).ptr;
  *end++ = '\r';
  *end++ = '\n';
  out_ += BytesView(text.data(), end);
}

/// Writes one RESP line. CR and LF are replaced with spaces, because `text` may quote user input.
void Reply::line(char type, BytesView text) {
  out_ += type;
  const std::size_t begin = out_.size();
  out_ += text;
  std::replace_if(
      out_.begin() + static_cast<std::ptrdiff_t>(begin), out_.end(),
      [](char each) { return each == '\r' || each == '\n'; }, ' ');
  out_ += "\r\n";
}

Bytes error_reply(BytesView text) {
  Reply reply(Version::resp2);
  reply.error(text);
  return reply.take();
}

BytesView take_line(BytesView& reply, std::size_t size) {
  const BytesView line = reply.substr(0, size);
  reply.remove_prefix(std::min(line.size() + 2, reply.size()));
  return line;
}

std::size_t take_head(BytesView& reply) {
  const BytesView line = take_line(reply, reply.find('\r'));
  return line.empty() ? 0 : static_cast<std::size_t>(read_integer(line.substr(1)).value_or(0));
}

BytesView take_bulk(BytesView& reply) {
  return take_line(reply, take_head(reply));
}

}  // namespace coterie::redis
