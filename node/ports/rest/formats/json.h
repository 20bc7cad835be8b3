#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"

namespace coterie::rest {

/// A value of a JSON document.
struct Json {
  enum class Kind : std::uint8_t { null, boolean, integer, fraction, string, array, object };

  Kind kind = Kind::null;
  std::string name = {};  ///< in its object
  std::string text = {};  ///< a string, or a number or boolean as it is written
  std::vector<Json> items = {};
};

/// Says what the parser does with values that are nested too deeply. Dropping them is safe: no
/// field of a request accepts such nesting, so reading the field still reports an error.
enum class TooDeep : std::uint8_t { refuse, drop };

/// Errors: invalid_argument, too_large (too many values, or too deep).
[[nodiscard]] Result<Json> parse_json(BytesView text, TooDeep too_deep = TooDeep::refuse);

/// Returns the bytes of a string, or of an object with Base64. Returns nullopt for other values.
[[nodiscard]] std::optional<Bytes> bytes_in(const Json& value);

/// Reads the fields of one object. It keeps the first mistake, and returns harmless values from
/// then on. A null counts as a missing field.
class Fields {
 public:
  /// `place` names the object in messages.
  Fields(const Json& object, std::string place);

  [[nodiscard]] const Json* find(std::string_view name);
  // These functions need the field.
  [[nodiscard]] std::string word(std::string_view name);
  /// Takes a string, or an object with Base64.
  [[nodiscard]] Bytes bytes(std::string_view name);
  /// Takes an integer, or a string with one.
  [[nodiscard]] std::int64_t number(std::string_view name, std::int64_t least = INT64_MIN,
                                    std::int64_t most = INT64_MAX);
  [[nodiscard]] bool truth(std::string_view name);
  [[nodiscard]] std::span<const Json> list(std::string_view name, std::size_t least,
                                           std::size_t most);

  [[nodiscard]] std::string place_of(std::string_view name) const;
  /// Keeps a mistake, unless there is an earlier one.
  void complain(std::string_view name, std::string_view words,
                ErrorCode code = ErrorCode::invalid_argument);
  template <class T>
  [[nodiscard]] T adopt(Result<T> result) {
    if (!result && !mistake_) mistake_ = result.error();
    return std::move(result).value_or(T());
  }
  /// Returns the first mistake. A field that nobody has asked for is one, too.
  [[nodiscard]] Result<void> finish();
  template <class T>
  [[nodiscard]] Result<T> finish(T value) {
    if (auto fine = finish(); !fine) return std::unexpected(fine.error());
    return value;
  }

 private:
  [[nodiscard]] const Json& need(std::string_view name);

  const Json& object_;
  std::string place_;
  std::vector<const Json*> used_;
  std::optional<Error> mistake_;
};

/// Appends JSON to a string, and puts the commas between values.
class JsonWriter {
 public:
  explicit JsonWriter(Bytes& out) : out_(out) {}

  /// `name` must need no escaping.
  JsonWriter& key(std::string_view name);
  /// `bracket` is `{` or `[`.
  JsonWriter& open(char bracket);
  JsonWriter& close(char bracket);
  JsonWriter& raw(std::string_view json);
  /// If `words` is not UTF-8, question marks take the place of all bytes outside of ASCII.
  JsonWriter& text(std::string_view words);
  /// Writes a string, or an object with Base64 if the bytes are not UTF-8.
  JsonWriter& bytes(BytesView data);
  JsonWriter& truth(bool is_true) { return raw(is_true ? "true" : "false"); }
  /// Writes a number that is small enough for JavaScript.
  JsonWriter& number(std::uint64_t value);
  /// Writes any number, as a string.
  JsonWriter& digits(auto value) { return text(std::to_string(value)); }

 private:
  void separate();
  void quote(std::string_view words, bool keeps_high_bytes);

  Bytes& out_;
};

}  // namespace coterie::rest
