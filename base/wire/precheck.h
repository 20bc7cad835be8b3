#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/error.h"
#include "base/policy.h"
#include "base/wire/messages.h"

/// A precheck makes a write in an eventual bucket read R owners first. It refuses the write if a
/// conflicting one was acknowledged before. Two writes at the same time may both pass.
namespace coterie::wire {

[[nodiscard]] inline std::optional<Precheck> precheck_named(std::string_view name) {
  if (name == "unchanged") return Precheck::unchanged;
  return name == "absent" ? std::optional(Precheck::absent) : std::nullopt;
}

/// In a linearizable bucket, a precheck becomes a condition on the revision of the context. The
/// revision 0 stands for an absent record, which is never `unchanged`. No record has UINT64_MAX.
[[nodiscard]] inline std::uint64_t revision_to_expect(std::uint64_t seen, Precheck precheck) {
  return seen == 0 && precheck == Precheck::unchanged ? UINT64_MAX : seen;
}

/// Refuses a put whose precheck could never pass, or would not protect it.
[[nodiscard]] inline Result<void> check_precheck(const Put& put, Resolver resolver) {
  const auto refusal = [](const char* why) { return fail(ErrorCode::invalid_argument, why); };
  if (put.precheck == Precheck::none) return {};
  if (resolver == Resolver::merge) {
    return refusal("a merging bucket has no prechecks, because its writes do not conflict");
  }
  if (put.precheck == Precheck::absent && put.is_delete) {
    return refusal("a delete cannot have the precheck absent; use the precheck unchanged");
  }
  if (put.precheck == Precheck::unchanged && put.context.empty()) {
    return refusal(
        "the precheck unchanged needs the context of a read that has found the record; for a new "
        "record, use the precheck absent");
  }
  if (put.sloppy == Sloppy::yes) {
    return refusal("a write with a precheck cannot be sloppy, because fallbacks lack the record");
  }
  if (put.stamp != 0) return refusal("a write with a precheck cannot have a stamp");
  return {};
}

}  // namespace coterie::wire
