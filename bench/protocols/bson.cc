#include "bench/protocols/bson.h"

#include <cstddef>
#include <optional>

#include "base/codec.h"

namespace coterie::bench {
namespace {

/// The types that occur in the bench's requests, and in MongoDB's replies to them.
enum BsonType : char {
  bson_double = 0x01,
  bson_string = 0x02,
  bson_document = 0x03,
  bson_array = 0x04,
  bson_binary = 0x05,
  bson_object_id = 0x07,
  bson_bool = 0x08,
  bson_date = 0x09,
  bson_null = 0x0a,
  bson_int32 = 0x10,
  bson_timestamp = 0x11,
  bson_int64 = 0x12,
};

constexpr std::size_t bson_length_bytes = 4;

/// Returns the size of the value at the start of `rest`, or nullopt if its type is unknown.
std::optional<std::size_t> bson_value_bytes(char type, std::string_view rest) {
  const std::size_t length = ByteReader(rest).u32();
  switch (type) {
    case bson_null:
      return 0;
    case bson_bool:
      return 1;
    case bson_int32:
      return 4;
    case bson_double:
    case bson_date:
    case bson_timestamp:
    case bson_int64:
      return 8;
    case bson_object_id:
      return 12;
    case bson_string:
      return bson_length_bytes + length;
    case bson_binary:
      return bson_length_bytes + 1 + length;
    case bson_document:
    case bson_array:
      return length;
    default:
      return std::nullopt;
  }
}

/// Calls `visit(name, type, bytes)` for each field. Returns false if the document is malformed.
template <class Visit>
bool visit_bson_fields(std::string_view document, Visit visit) {
  if (document.size() <= bson_length_bytes || ByteReader(document).u32() != document.size() ||
      document.back() != '\0') {
    return false;
  }
  std::string_view rest =
      document.substr(bson_length_bytes, document.size() - bson_length_bytes - 1);
  while (!rest.empty()) {
    const char type = rest.front();
    const std::size_t name_end = rest.find('\0', 1);
    if (name_end == std::string_view::npos) return false;
    const std::string_view name = rest.substr(1, name_end - 1);
    rest.remove_prefix(name_end + 1);
    const auto size = bson_value_bytes(type, rest);
    if (!size || *size > rest.size()) return false;
    visit(name, type, rest.substr(0, *size));
    rest.remove_prefix(*size);
  }
  return true;
}

}  // namespace

void BsonDocument::begin_field(char type, std::string_view name) {
  fields_.append(1, type).append(name).push_back('\0');
}

BsonDocument& BsonDocument::text(std::string_view name, std::string_view value) {
  begin_field(bson_string, name);
  ByteWriter(fields_).u32(static_cast<std::uint32_t>(value.size() + 1));
  fields_.append(value).push_back('\0');
  return *this;
}

BsonDocument& BsonDocument::binary(std::string_view name, std::string_view value) {
  begin_field(bson_binary, name);
  ByteWriter writer(fields_);
  writer.u32(static_cast<std::uint32_t>(value.size()));
  writer.u8(0);  // the subtype for plain bytes
  writer.raw(value);
  return *this;
}

BsonDocument& BsonDocument::number(std::string_view name, std::uint32_t value) {
  begin_field(bson_int32, name);
  ByteWriter(fields_).u32(value);
  return *this;
}

BsonDocument& BsonDocument::flag(std::string_view name, bool value) {
  begin_field(bson_bool, name);
  ByteWriter(fields_).u8(value ? 1 : 0);
  return *this;
}

BsonDocument& BsonDocument::document(std::string_view name, const BsonDocument& value) {
  begin_field(bson_document, name);
  fields_ += value.bytes();
  return *this;
}

BsonDocument& BsonDocument::array(std::string_view name, std::span<const BsonDocument> values) {
  BsonDocument numbered;
  for (std::size_t i = 0; i < values.size(); ++i) numbered.document(std::to_string(i), values[i]);
  begin_field(bson_array, name);
  fields_ += numbered.bytes();
  return *this;
}

std::string BsonDocument::bytes() const {
  std::string out;
  ByteWriter(out).u32(static_cast<std::uint32_t>(bson_length_bytes + fields_.size() + 1));
  out.append(fields_).push_back('\0');
  return out;
}

BsonValue BsonValue::of_document(std::string_view bytes) {
  const bool is_whole = visit_bson_fields(bytes, [](std::string_view, char, std::string_view) {});
  return is_whole ? BsonValue(bson_document, bytes) : BsonValue();
}

BsonValue BsonValue::operator[](std::string_view name) const {
  if (type_ != bson_document && type_ != bson_array) return {};
  BsonValue found;
  const auto keep = [&](std::string_view field, char type, std::string_view bytes) {
    if (field == name) found = BsonValue(type, bytes);
  };
  return visit_bson_fields(bytes_, keep) ? found : BsonValue();
}

bool BsonValue::is_true() const {
  const bool is_number = type_ == bson_double || type_ == bson_int32 || type_ == bson_int64;
  return (is_number || type_ == bson_bool) &&
         bytes_.find_first_not_of('\0') != std::string_view::npos;
}

std::string_view BsonValue::text() const {
  if (type_ != bson_string || bytes_.size() <= bson_length_bytes) return {};
  return bytes_.substr(bson_length_bytes, bytes_.size() - bson_length_bytes - 1);
}

}  // namespace coterie::bench
