#include "node/process/descriptor_watch.h"

#include <algorithm>
#include <chrono>
#include <system_error>

#include "base/limits.h"

namespace coterie {
namespace {

constexpr std::uint64_t kept_most = 1024;
constexpr auto told_every = std::chrono::minutes(1);

}  // namespace

std::uint64_t descriptors_kept(std::uint64_t most) {
  return std::min(most / 4, kept_most);
}

std::uint64_t value_files_kept_open(std::uint64_t most, std::uint64_t shards) {
  return std::clamp<std::uint64_t>(descriptors_kept(most) / 4 / shards, 1,
                                   limits::open_value_files);
}

bool is_short(const DescriptorUse& use) {
  const std::uint64_t of_clients = use.most - descriptors_kept(use.most);
  return use.most > 0 && use.open >= of_clients - of_clients / 10;
}

std::string describe_shortage(const DescriptorUse& use) {
  return std::to_string(use.open) + " of " + std::to_string(use.most) +
         " file descriptors are in use, and the last " +
         std::to_string(descriptors_kept(use.most)) +
         " are reserved for files and other nodes, so new clients will soon be refused; close idle "
         "connections, or raise the limit (LimitNOFILE= in the systemd unit, otherwise ulimit -n) "
         "and restart the node";
}

std::optional<std::string> DescriptorWatch::look(Instant now, const DescriptorUse& use,
                                                 const Counts& counts) {
  // Count the connections that were refused or failed since the last warning. `counts` covers only
  // the open doors, so it may shrink when a door closes.
  const auto refused = counts.refused - std::min(told_.refused, counts.refused);
  const auto failed = counts.failed - std::min(told_.failed, counts.failed);
  if (refused == 0 && failed == 0 && !is_short(use)) return std::nullopt;
  if (told_at_ && now - *told_at_ < told_every) return std::nullopt;
  told_at_ = now;
  told_ = counts;
  std::string line;
  if (failed > 0) {
    line = "the system could not accept a connection " + std::to_string(failed) +
           " times, and the node tries again: " + std::generic_category().message(counts.why) +
           "; ";
  }
  if (refused > 0) line += std::to_string(refused) + " connections were refused; ";
  return line + describe_shortage(use);
}

}  // namespace coterie
