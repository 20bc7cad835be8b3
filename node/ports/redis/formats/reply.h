#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/bytes.h"

namespace coterie::redis {

/// The versions of the Redis protocol. A client starts with RESP2 and may switch to RESP3 with
/// HELLO.
enum class Version : std::uint8_t { resp2 = 2, resp3 = 3 };

/// Encodes replies to Redis commands in RESP, the Redis protocol. Types that RESP2 lacks are
/// encoded the way Redis encodes them for RESP2 clients.
class Reply {
 public:
  explicit Reply(Version version) : version_(version) {}

  void ok() { status("OK"); }
  void status(BytesView text) { line('+', text); }
  /// Writes an error. By convention `text` begins with a code in capitals, such as "ERR".
  void error(BytesView text) { line('-', text); }
  void integer(std::int64_t value);
  void count(std::size_t value) { head(':', value); }
  void boolean(bool value);
  void number(double value);
  /// Writes a number that the caller has formatted.
  void decimal(BytesView digits) { version_ == Version::resp2 ? bulk(digits) : line(',', digits); }
  void big_number(BytesView digits) {
    version_ == Version::resp2 ? bulk(digits) : line('(', digits);
  }
  /// Writes a text for people. `format` has three letters, such as "txt".
  void verbatim(BytesView format, BytesView text);
  void bulk(BytesView bytes);
  void bulk_or_null(std::optional<BytesView> bytes) { bytes ? bulk(*bytes) : null(); }
  void null();
  /// Writes a null where an array is expected. RESP2 encodes this differently from null().
  void null_array();

  // These functions write only the header of a collection; the caller then writes the elements. For
  // a map, the caller writes a key and a value for each pair.
  void array(std::size_t size) { head('*', size); }
  void set(std::size_t size) { head(version_ == Version::resp3 ? '~' : '*', size); }
  void push(std::size_t size) { head(version_ == Version::resp3 ? '>' : '*', size); }
  void map(std::size_t pairs);

  /// Appends replies that another Reply has encoded in the same RESP version.
  void append(BytesView written) { out_ += written; }

  [[nodiscard]] Version version() const { return version_; }
  [[nodiscard]] const Bytes& bytes() const { return out_; }
  [[nodiscard]] Bytes take() { return std::move(out_); }

 private:
  void head(char type, std::size_t size);
  void line(char type, BytesView text);

  Version version_;
  Bytes out_;
};

/// Encodes an error, which is the same in RESP2 and RESP3.
[[nodiscard]] Bytes error_reply(BytesView text);

// These functions remove a part, and the CRLF after it, from the front of an encoded reply.

/// Returns the first `size` bytes.
BytesView take_line(BytesView& reply, std::size_t size);
/// Returns the number in a line such as "*2" or ":7".
std::size_t take_head(BytesView& reply);
BytesView take_bulk(BytesView& reply);

}  // namespace coterie::redis
