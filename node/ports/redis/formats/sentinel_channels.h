#pragma once

#include <algorithm>
#include <array>

#include "base/bytes.h"

namespace coterie::redis {

inline constexpr BytesView sentinel_hello_channel = "__sentinel__:hello";
inline constexpr BytesView reserved_for_sentinel =
    "ERR this channel is reserved for the events of Sentinel; use another name";

/// Returns true if Redis Sentinel reports events on this channel. Clients trust those events: they
/// connect to the addresses in them, and log in there. Other names that begin with a sign, such as
/// phone numbers, are ordinary channels.
[[nodiscard]] inline bool is_sentinel_channel(BytesView channel) {
  if (channel == sentinel_hello_channel) return true;
  if (!channel.starts_with('+') && !channel.starts_with('-')) return false;
  channel.remove_prefix(1);
  constexpr auto events = std::to_array<BytesView>({"switch-master",
                                                    "reset-master",
                                                    "redirect-to-master",
                                                    "sdown",
                                                    "odown",
                                                    "slave",
                                                    "replica",
                                                    "sentinel",
                                                    "dup-sentinel",
                                                    "monitor",
                                                    "reboot",
                                                    "role-change",
                                                    "tilt",
                                                    "new-epoch",
                                                    "try-failover",
                                                    "vote-for-leader",
                                                    "elected-leader",
                                                    "no-good-slave",
                                                    "selected-slave",
                                                    "promoted-slave",
                                                    "convert-to-slave",
                                                    "fix-slave-config",
                                                    "config-update-from"});
  constexpr auto families = std::to_array<BytesView>(
      {"failover-", "slave-reconf-", "replica-reconf-", "sentinel-address-", "sentinel-invalid-"});
  return std::ranges::find(events, channel) != events.end() ||
         std::ranges::any_of(families,
                             [channel](BytesView each) { return channel.starts_with(each); });
}

}  // namespace coterie::redis
