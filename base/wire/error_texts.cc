#include "base/wire/error_texts.h"

#include <algorithm>
#include <array>
#include <string>

#include "base/check.h"

namespace coterie::wire {
namespace {

struct FixedText {
  ErrorReason reason;
  ErrorCode code;
  std::string_view words;
};

constexpr auto fixed_texts = std::to_array<FixedText>({
    {ErrorReason::bucket_full, ErrorCode::refused, "the bucket is full: "},
    {ErrorReason::needs_linearizable, ErrorCode::invalid_argument, "the bucket is eventual"},
    {ErrorReason::exceeds_round, ErrorCode::too_large, "the request is too large for one round"},
    {ErrorReason::lacks_listing, ErrorCode::too_large, "the script needs the keys that match "},
    {ErrorReason::other_cluster, ErrorCode::refused, "this node belongs to another cluster"},
    {ErrorReason::other_cluster_name, ErrorCode::refused, "gossip message of another cluster"},
    {ErrorReason::other_gossip_key, ErrorCode::refused,
     "gossip message under another secret; give all nodes the same"},
});

const FixedText& fixed_text_of(ErrorReason reason) {
  const auto* const found = std::ranges::find(fixed_texts, reason, &FixedText::reason);
  check(found != fixed_texts.end(), "the reason has fixed words");
  return *found;
}

}  // namespace

Error error_with(ErrorReason reason, std::string_view details) {
  const FixedText& text = fixed_text_of(reason);
  return {.code = text.code, .message = std::string(text.words).append(details), .reason = reason};
}

std::string_view details_of(const Error& error) {
  const std::string_view message = error.message;
  return message.substr(std::min(message.size(), fixed_text_of(error.reason).words.size()));
}

ErrorReason reason_in_text(ErrorCode code, std::string_view message) {
  for (const FixedText& text : fixed_texts) {
    if (code == text.code && message.starts_with(text.words)) return text.reason;
  }
  return ErrorReason::none;
}

}  // namespace coterie::wire
