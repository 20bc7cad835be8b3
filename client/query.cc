#include "client/query.h"

#include <array>
#include <charconv>
#include <cmath>

namespace coterie::client {
namespace {

/// Returns the shortest text that reads back as the same number. It is empty if JSON has none.
template <class Real>
Bytes json_number_of(Real number) {
  if (!std::isfinite(number)) return {};
  std::array<char, 32> digits{};
  const auto written = std::to_chars(digits.data(), digits.data() + digits.size(), number);
  return Bytes(digits.data(), written.ptr);
}

}  // namespace

QueryValue::QueryValue(double number) : type_(Type::number), text_(json_number_of(number)) {}
QueryValue::QueryValue(float number) : type_(Type::number), text_(json_number_of(number)) {}

}  // namespace coterie::client
