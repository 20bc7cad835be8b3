#pragma once

#include <concepts>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/wire/messages_indexes.h"

namespace coterie::client {

/// A value that a query compares with a field: a text, a number or a truth value. The types do not
/// match each other, so the text "5" does not find the number 5.
class QueryValue {
 public:
  using Type = wire::TermType;

  // These constructors are implicit, so that you can write `.equal = {"ann", 2027, true}`.
  QueryValue(std::string text) : text_(std::move(text)) {}  // NOLINT(google-explicit-constructor)
  QueryValue(std::string_view text) : text_(text) {}        // NOLINT(google-explicit-constructor)
  QueryValue(const char* text) : text_(text) {}             // NOLINT(google-explicit-constructor)
  /// Takes an integer or a bool. As a template, it does not convert a pointer to a bool.
  template <std::integral Integer>
  QueryValue(Integer value) {  // NOLINT(google-explicit-constructor)
    if constexpr (std::same_as<Integer, bool>) {
      type_ = Type::truth;
      text_ = value ? "true" : "false";
    } else {
      type_ = Type::number;
      text_ = std::to_string(value);
    }
  }
  /// A query with NaN or an infinity fails with `invalid_argument`.
  QueryValue(double number);  // NOLINT(google-explicit-constructor)
  QueryValue(float number);   // NOLINT(google-explicit-constructor)
  QueryValue(char) = delete;  // Write a text or a number.
  QueryValue(std::nullptr_t) = delete;

  /// Returns a value that stands for the text, and also for the number or truth value that this
  /// text is in JSON. Use it for input without types, such as a command line.
  [[nodiscard]] static QueryValue word(std::string text) {
    QueryValue value(std::move(text));
    value.type_ = Type::word;
    return value;
  }

  /// Returns the equal value that finds a null. In any field but the first, it also finds the
  /// records that lack a value there.
  [[nodiscard]] static QueryValue null() {
    QueryValue value("");
    value.type_ = Type::null;
    return value;
  }

  [[nodiscard]] Type type() const { return type_; }
  /// Returns the text. A number or a truth value is written as in JSON. NaN and the infinities
  /// have an empty text.
  [[nodiscard]] const Bytes& text() const { return text_; }

  bool operator==(const QueryValue&) const = default;

 private:
  Type type_ = Type::text;
  Bytes text_;
};

/// Says which records Client::find() returns. A query gives equal values for the first fields of an
/// index. It may limit the next field by `from`, `to`, `through` and `prefix`.
struct Query {
  std::string bucket = "default";
  std::string index{};  ///< the name of the index
  std::vector<QueryValue> equal{};
  std::optional<QueryValue> from{};    ///< included
  std::optional<QueryValue> to{};      ///< not included
  std::optional<QueryValue> prefix{};  ///< a text
  /// If not empty, only the records of this partition key match. Only its owners are then asked.
  Bytes partition_key{};
  /// If true, the highest values come first.
  bool descending = false;
  /// An upper bound that is included. A query has either this or `to`.
  std::optional<QueryValue> through{};
};

}  // namespace coterie::client
