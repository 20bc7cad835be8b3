#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace coterie::bench {

/// Builds a document in BSON, the format of MongoDB (bsonspec.org). Each call adds one field.
class BsonDocument {
 public:
  BsonDocument& text(std::string_view name, std::string_view value);
  BsonDocument& binary(std::string_view name, std::string_view value);
  BsonDocument& number(std::string_view name, std::uint32_t value);
  BsonDocument& flag(std::string_view name, bool value);
  BsonDocument& document(std::string_view name, const BsonDocument& value);
  BsonDocument& array(std::string_view name, std::span<const BsonDocument> values);

  [[nodiscard]] std::string bytes() const;

 private:
  void begin_field(char type, std::string_view name);

  std::string fields_;
};

/// A value in a BSON document. It points into the bytes of the document.
class BsonValue {
 public:
  /// Returns a value that does not exist.
  BsonValue() = default;
  /// Returns the document in `bytes`. The result does not exist if the bytes are no whole list of
  /// fields. Nested documents are checked only when they are read.
  [[nodiscard]] static BsonValue of_document(std::string_view bytes);

  /// Returns a field of a document. The fields of an array are named "0", "1" and so on. The result
  /// does not exist if there is no such field, or if this value is no well-formed document.
  [[nodiscard]] BsonValue operator[](std::string_view name) const;
  [[nodiscard]] bool exists() const { return type_ != 0; }
  /// Returns true for `true`, and for a number other than 0.
  [[nodiscard]] bool is_true() const;
  /// Returns an empty view unless the value is a string.
  [[nodiscard]] std::string_view text() const;

 private:
  BsonValue(char type, std::string_view bytes) : type_(type), bytes_(bytes) {}

  char type_ = 0;
  std::string_view bytes_;
};

}  // namespace coterie::bench
