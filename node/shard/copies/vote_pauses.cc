#include "node/shard/copies/vote_pauses.h"

#include <optional>
#include <span>

#include "base/codec.h"

namespace coterie {
namespace {

constexpr std::uint8_t pause_format = 1;
constexpr char lost_votes_prefix = 'u';

Bytes pause_key(char prefix, PartitionId partition) {
  Bytes key(1, prefix);
  ByteWriter(key).u32_sorted(partition.value);
  return key;
}

std::optional<ConfigurationNumber> decode_pause(BytesView bytes) {
  ByteReader reader(bytes);
  const bool is_known = reader.u8() == pause_format;
  const ConfigurationNumber through{reader.u64()};
  return is_known && reader.finished() ? std::optional(through) : std::nullopt;
}

/// Returns the write that stores `configuration`, or that erases the entry if it is 0.
Write pause_write(char prefix, PartitionId partition, ConfigurationNumber configuration) {
  Write write{.space = Space::meta, .key = pause_key(prefix, partition), .frees_room = true};
  if (configuration.value == 0) return write;
  ByteWriter writer(write.value.emplace());
  writer.u8(pause_format);
  writer.u64(configuration.value);
  return write;
}

}  // namespace

bool VotePauses::Pauses::contain(const replica::PartitionCopy& copy) const {
  const auto found = through.find(copy.partition());
  return found != through.end() && copy.configuration() <= found->second;
}

void VotePauses::add(replica::PartitionCopy& copy) {
  for (Pauses* pauses : {&of_copies_, &of_registers_}) {
    const auto stored = store_.get(Space::meta, pause_key(pauses->key_prefix, copy.partition()));
    if (stored && !*stored) continue;
    const auto through = stored ? decode_pause(**stored) : std::nullopt;
    // This copy may have forgotten its promises, so it must not vote on registers until its
    // configuration is later than `through`. If `through` is unreadable, play safe and wait for the
    // next configuration.
    pauses->through[copy.partition()] = through.value_or(copy.configuration());
  }
  const auto lost = store_.get(Space::meta, pause_key(lost_votes_prefix, copy.partition()));
  if (!lost || *lost) {
    const auto in = lost ? decode_pause(**lost) : std::nullopt;
    copy.set_lost_votes(in.value_or(ConfigurationNumber{1}));
  } else if (needs_fence(copy)) {
    // An earlier release has stored the pause.
    copy.set_lost_votes(copy.configuration());
    (void)keep_loss(copy, copy.configuration());
  }
}

Result<void> VotePauses::keep_loss(replica::PartitionCopy& copy, ConfigurationNumber in) {
  Write write = pause_write(lost_votes_prefix, copy.partition(), in);
  const auto noted = store_.append(std::span(&write, 1));
  if (!noted) return std::unexpected(noted.error());
  copy.set_lost_votes(in);
  return {};
}

Result<void> VotePauses::note_caught_up(replica::PartitionCopy& copy) {
  if (!copy.must_catch_up()) return {};
  return keep_loss(copy, needs_fence(copy) ? copy.configuration() : ConfigurationNumber{0});
}

Result<void> VotePauses::keep(Pauses& pauses, replica::PartitionCopy& copy) {
  if (copy.lost_votes_in().value == 0) {
    if (auto kept = keep_loss(copy, copy.configuration()); !kept) return kept;
  }
  Write write = pause_write(pauses.key_prefix, copy.partition(), copy.configuration());
  const auto noted = store_.append(std::span(&write, 1));
  if (!noted) return std::unexpected(noted.error());
  pauses.through[copy.partition()] = copy.configuration();
  return {};
}

Result<void> VotePauses::begin(replica::PartitionCopy& copy) {
  return keep(of_copies_, copy);
}

Result<void> VotePauses::note_register(replica::PartitionCopy& copy) {
  return of_registers_.contain(copy) ? Result<void>() : keep(of_registers_, copy);
}

Result<void> VotePauses::check(const replica::PartitionCopy& copy) const {
  const auto paused = of_copies_.through.find(copy.partition());
  if (paused == of_copies_.through.end()) return {};
  if (copy.must_catch_up() && paused->second >= copy.lost_votes_in()) {
    return fail(ErrorCode::unsure,
                "this copy was refilled and may have forgotten a vote; it votes again when it has "
                "been compared with the other owners");
  }
  if (!of_copies_.contain(copy)) return {};
  return fail(ErrorCode::unsure,
              "this copy was refilled and may have forgotten a promise; it votes again after a "
              "fence, which its node asks for by itself");
}

bool VotePauses::needs_fence(const replica::PartitionCopy& copy) const {
  return of_copies_.contain(copy) || of_registers_.contain(copy);
}

}  // namespace coterie
