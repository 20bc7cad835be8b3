#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/bytes.h"

namespace coterie::redis {

/// The versions of the Redis protocol. A client begins with the first and may change to the second
/// with HELLO.
enum class Version : std::uint8_t { resp2 = 2, resp3 = 3 };

/// Encodes the answers to commands in RESP. For a type that RESP2 lacks, it writes the same
/// substitute as Redis.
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
  void bulk(BytesView bytes);
  void bulk_or_null(std::optional<BytesView> bytes) { bytes ? bulk(*bytes) : null(); }
  void null();
  /// Like null(), but RESP2 has another null where an array is expected.
  void null_array();

  // The caller writes the elements after the head. A map needs a key and a value for each pair.
  void array(std::size_t size) { head('*', size); }
  void set(std::size_t size) { head(version_ == Version::resp3 ? '~' : '*', size); }
  void push(std::size_t size) { head(version_ == Version::resp3 ? '>' : '*', size); }
  void map(std::size_t pairs);

  /// Appends answers that another Reply of this version has written.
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

}  // namespace coterie::redis
