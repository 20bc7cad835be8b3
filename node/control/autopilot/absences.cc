#include "node/control/autopilot/absences.h"

#include <algorithm>
#include <chrono>

#include "base/codec.h"
#include "base/planted.h"
#include "base/sealed_file.h"
#include "node/common/copy_health.h"
#include "node/common/identity.h"

namespace coterie {
namespace {

constexpr const char* stopped_path = "stopped";
constexpr SealedFile stopped_file{.name = "the file `stopped` in the data directory"};
/// Gossip may hear an outdated claim that a member is alive, but does not believe it for this long.
constexpr auto surely_alive_after = std::chrono::minutes(2);

std::uint32_t whole_seconds(Duration time) {
  return static_cast<std::uint32_t>(time / std::chrono::seconds(1));
}

std::optional<RunId> run_with_bad_disk(const gossip::Member* known) {
  if (known == nullptr) return std::nullopt;
  const auto meta = decode_meta(known->meta);
  return meta && has_bad_disk(*meta) ? std::optional(meta->run) : std::nullopt;
}

}  // namespace

void Absences::open() {
  const auto bytes = read_file(files_.blocking(), stopped_path);
  if (bytes && !*bytes) return;
  const auto content = bytes ? stopped_file.unseal(**bytes) : std::unexpected(bytes.error());
  if (!content) {
    log_.warn("autopilot", content.error().message + "; the node makes a new one");
    // A file that could not be read may still be good at the next start.
    if (bytes) (void)replace_file(files_.blocking(), stopped_path, stopped_file.seal({}));
    return;
  }
  for (ByteReader reader(*content); reader.ok() && reader.left() > 0;) {
    const NodeId node{.high = reader.u64(), .low = reader.u64()};
    stored_[node] = reader.u64();
  }
  if (!is_planted("goodbyes are forgotten")) goodbyes_ = stored_;
}

void Absences::look(const Epoch& epoch, Instant now) {
  const auto is_gone = [&epoch](const auto& entry) { return epoch.member(entry.first) == nullptr; };
  std::erase_if(absences_, is_gone);
  std::erase_if(goodbyes_, is_gone);
  for (const Member& member : epoch.members()) look_at(member.id, now);
}

bool Absences::look_at(NodeId node, Instant now) {
  if (node == gossip_.self().id) return false;
  const gossip::Member* known = gossip_.find(node);
  const auto state = known == nullptr ? gossip::MemberState::dead : known->state;
  if (state == gossip::MemberState::left) {
    goodbyes_[node] = known->incarnation;
  } else if (const auto goodbye = goodbyes_.find(node);
             goodbye != goodbyes_.end() && known != nullptr) {
    // A member that has recovered with an empty disk counts its incarnations from 1 again.
    const bool runs =
        state == gossip::MemberState::alive && now - known->since >= surely_alive_after;
    if (runs || known->incarnation > goodbye->second) goodbyes_.erase(goodbye);
  }
  const auto last = absences_.find(node);
  const bool was_away = last != absences_.end() && !last->second.until;
  const auto bad_disk_in = run_with_bad_disk(known);
  if (was_away && bad_disk_in && bad_disk_in == last->second.bad_disk_in) {
    // Each announcement of a running member raises its incarnation.
    last->second.incarnation = known->incarnation;
    return false;
  }
  const bool is_heard =
      state == gossip::MemberState::alive || state == gossip::MemberState::suspect;
  if (is_heard && !bad_disk_in) {
    if (was_away) last->second.until = now;
    return was_away;
  }
  // A higher incarnation shows that the member has run meanwhile, although this node missed that.
  if (was_away && (known == nullptr || known->incarnation == last->second.incarnation))
    return false;
  absences_[node] = {.since = now,
                     .incarnation = known == nullptr ? 0 : known->incarnation,
                     .bad_disk_in = bad_disk_in};
  return true;
}

void Absences::keep() {
  if (goodbyes_ == stored_ && !has_failed_) return;
  Bytes content;
  ByteWriter writer(content);
  for (const auto& [node, incarnation] : goodbyes_) {
    writer.u64(node.high);
    writer.u64(node.low);
    writer.u64(incarnation);
  }
  stored_ = goodbyes_;
  has_failed_ = false;
  files_.replace(stopped_path, stopped_file.seal(content),
                 [this](const Result<void>& kept) { has_failed_ = has_failed_ || !kept; });
}

std::vector<wire::NodeAbsence> Absences::report(Instant now) const {
  std::vector<wire::NodeAbsence> out;
  for (const auto& [node, absence] : absences_) {
    const Instant end = absence.until.value_or(now);
    if (absence.until && now - end >= end - absence.since) continue;
    const auto goodbye = goodbyes_.find(node);
    const bool is_stopped = goodbye != goodbyes_.end();
    out.push_back({.node = node,
                   .incarnation = is_stopped ? goodbye->second : absence.incarnation,
                   .is_stopped = is_stopped,
                   .lasted_s = whole_seconds(end - absence.since),
                   .is_over = absence.until.has_value(),
                   .back_for_s = whole_seconds(now - end)});
  }
  return out;
}

}  // namespace coterie
