#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <tuple>
#include <type_traits>

#include "base/codec.h"

/// Encodes the structs of the index, in records and in calls. A struct lists its members in a
/// static function `fields`. Numbers are varints, and strings and lists begin with their size.
///
/// The members that came with format 2 of the index are listed in `later`. Those of all nested
/// structs follow behind the whole value, where earlier releases ignore them. They are left out if
/// all are zero.
namespace coterie::s3 {

template <class T>
void write_field(ByteWriter& writer, const T& value) {
  if constexpr (std::is_same_v<T, Bytes>) {
    writer.sized(value);
  } else if constexpr (std::is_integral_v<T> || std::is_enum_v<T>) {
    writer.varint(static_cast<std::uint64_t>(value));
  } else if constexpr (requires { value.has_value(); }) {
    write_field(writer, value.has_value());
    if (value) write_field(writer, *value);
  } else if constexpr (requires { value.capacity(); }) {
    writer.varint(value.size());
    for (const auto& each : value) write_field(writer, each);
  } else if constexpr (requires { value.second; }) {
    write_field(writer, value.first);
    write_field(writer, value.second);
  } else if constexpr (!std::is_empty_v<T>) {
    std::apply([&](const auto&... each) { (write_field(writer, each), ...); }, T::fields(value));
  }
}

template <class T>
void read_field(ByteReader& reader, T& value) {
  if constexpr (std::is_same_v<T, Bytes>) {
    value = reader.sized();
  } else if constexpr (std::is_enum_v<T>) {
    value = T{static_cast<std::underlying_type_t<T>>(reader.varint())};
  } else if constexpr (std::is_integral_v<T>) {
    value = static_cast<T>(reader.varint());
  } else if constexpr (requires { value.has_value(); }) {
    if (reader.varint() != 0) read_field(reader, value.emplace());
  } else if constexpr (requires { value.capacity(); }) {
    std::uint64_t left = reader.varint();
    value.reserve(std::min<std::uint64_t>(left, reader.left() / 16));
    for (; left > 0 && reader.ok(); --left) read_field(reader, value.emplace_back());
  } else if constexpr (requires { value.second; }) {
    read_field(reader, value.first);
    read_field(reader, value.second);
  } else if constexpr (!std::is_empty_v<T>) {
    std::apply([&](auto&... each) { (read_field(reader, each), ...); }, T::fields(value));
  }
}

/// Calls `visit` for each later member of a value, and of the structs in it.
template <class T, class Visit>
void visit_later(T& value, const Visit& visit) {
  if constexpr (requires { value.has_value(); }) {
    if (value) visit_later(*value, visit);
  } else if constexpr (requires { value.second; }) {
    visit_later(value.first, visit);
    visit_later(value.second, visit);
  } else if constexpr (requires { T::fields(value); }) {
    std::apply([&](auto&... each) { (visit_later(each, visit), ...); }, T::fields(value));
    if constexpr (requires { T::later(value); }) {
      std::apply([&](auto&... each) { (visit(each), ...); }, T::later(value));
    }
  } else if constexpr (!std::is_same_v<const T, const Bytes> && requires { value.capacity(); }) {
    for (auto& each : value) visit_later(each, visit);
  }
}

/// Encodes a value behind the bytes in `out`.
template <class T>
[[nodiscard]] Bytes encoded(const T& value, Bytes out = {}) {
  ByteWriter writer(out);
  write_field(writer, value);
  const std::size_t end = out.size();
  visit_later(value, [&writer](const auto& each) { write_field(writer, each); });
  if (out.find_first_not_of('\0', end) == Bytes::npos) out.resize(end);
  return out;
}

/// Returns nullopt if the bytes end too early. Further bytes are ignored, so a struct without later
/// members can be read from the record of another one that begins with it.
template <class T>
[[nodiscard]] std::optional<T> decoded(BytesView bytes) {
  ByteReader reader(bytes);
  std::optional<T> value(std::in_place);
  read_field(reader, *value);
  if (reader.left() > 0) visit_later(*value, [&reader](auto& each) { read_field(reader, each); });
  if (!reader.ok()) value.reset();
  return value;
}

}  // namespace coterie::s3
