#include "base/text/rates.h"

#include <ranges>

#include "base/text/byte_sizes.h"
#include "base/text/text.h"

namespace coterie {

Result<StatedRate> rate_in(std::string_view text) {
  StatedRate out;
  bool removes = false;
  for (const auto part : std::views::split(text, ',')) {
    std::string_view item = trimmed(std::string_view(part));
    if (item.ends_with("/s")) item.remove_suffix(2);
    const std::optional<std::uint64_t> requests = whole_number(item);
    if (requests && item.size() > 1 && item.starts_with('0')) {
      return fail(ErrorCode::invalid_argument, "write numbers without commas and leading zeros");
    }
    if (item == "none" || requests == 0U) {
      removes = true;
      continue;
    }
    std::optional<std::uint64_t>& limit = requests ? out.requests : out.bytes;
    const std::optional<std::uint64_t> stated = requests ? requests : size_in(item);
    if (!stated) {
      return fail(ErrorCode::invalid_argument,
                  "\"" + std::string(item) +
                      "\" is not a rate; give requests per second (1000), bytes per second "
                      "(10MiB), or none");
    }
    if (limit) {
      return fail(ErrorCode::invalid_argument,
                  std::string("state only one limit of ") + (requests ? "requests" : "bytes"));
    }
    limit = stated;
  }
  if (removes) return StatedRate{out.requests.value_or(0), out.bytes.value_or(0)};
  return out;
}

std::string rate_text(const StatedRate& rate) {
  std::string out = rate.requests > 0U ? std::to_string(*rate.requests) + "/s" : "";
  if (rate.bytes > 0U) out += (out.empty() ? "" : ",") + size_text(*rate.bytes) + "/s";
  return out;
}

std::string rate_words(const StatedRate& rate) {
  std::string out;
  if (rate.requests > 0U) {
    out = std::to_string(*rate.requests) + (rate.requests == 1U ? " request" : " requests");
  }
  if (rate.bytes > 0U) out += (out.empty() ? "" : " and ") + size_text(*rate.bytes);
  return out + " per second";
}

}  // namespace coterie
