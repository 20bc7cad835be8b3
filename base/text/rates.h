#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/error.h"

/// The rate limits of a bucket, as operators state them.
namespace coterie {

/// A change of a bucket's rate limits. With nullopt a limit stays as it is, and 0 removes it.
struct StatedRate {
  std::optional<std::uint64_t> requests = {};
  std::optional<std::uint64_t> bytes = {};

  [[nodiscard]] bool sets_limit() const {
    return requests.value_or(0) != 0 || bytes.value_or(0) != 0;
  }
  bool operator==(const StatedRate&) const = default;
};

/// Reads a list such as "1000,10MiB/s". A plain number counts requests, and a size counts bytes.
/// "none" and "0" remove each limit that the list does not state. Errors: `invalid_argument`.
[[nodiscard]] Result<StatedRate> rate_in(std::string_view text);
/// Returns the limits in the form that rate_in() reads. The text is empty if both are 0.
[[nodiscard]] std::string rate_text(const StatedRate& rate);
/// Returns a text such as "1000 requests and 10MiB per second".
[[nodiscard]] std::string rate_words(const StatedRate& rate);

}  // namespace coterie
