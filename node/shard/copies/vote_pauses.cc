#include "node/shard/copies/vote_pauses.h"

#include <optional>
#include <span>

#include "base/codec.h"

namespace coterie {
namespace {

constexpr std::uint8_t pause_format = 1;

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

}  // namespace

bool VotePauses::Pauses::contain(const replica::PartitionCopy& copy) const {
  const auto found = through.find(copy.partition());
  return found != through.end() && copy.configuration() <= found->second;
}

void VotePauses::add(const replica::PartitionCopy& copy) {
  for (Pauses* pauses : {&of_copies_, &of_registers_}) {
    const auto stored = store_.get(Space::meta, pause_key(pauses->key_prefix, copy.partition()));
    if (stored && !*stored) continue;
    const auto through = stored ? decode_pause(**stored) : std::nullopt;
    // This copy may have forgotten its promises, so it must not vote on registers until its
    // configuration is later than `through`. If `through` is unreadable, play safe and wait for the
    // next configuration.
    pauses->through[copy.partition()] = through.value_or(copy.configuration());
  }
}

Result<void> VotePauses::keep(Pauses& pauses, const replica::PartitionCopy& copy) {
  Write write{.space = Space::meta,
              .key = pause_key(pauses.key_prefix, copy.partition()),
              .frees_room = true};
  ByteWriter writer(write.value.emplace());
  writer.u8(pause_format);
  writer.u64(copy.configuration().value);
  const auto noted = store_.append(std::span(&write, 1));
  if (!noted) return std::unexpected(noted.error());
  pauses.through[copy.partition()] = copy.configuration();
  return {};
}

Result<void> VotePauses::begin(const replica::PartitionCopy& copy) {
  return keep(of_copies_, copy);
}

Result<void> VotePauses::note_register(const replica::PartitionCopy& copy) {
  return of_registers_.contain(copy) ? Result<void>() : keep(of_registers_, copy);
}

Result<void> VotePauses::check(const replica::PartitionCopy& copy) const {
  if (!of_copies_.contain(copy)) return {};
  return fail(ErrorCode::unsure,
              "this copy was refilled and may have forgotten a promise; it votes again after a "
              "fence, which its node asks for by itself");
}

bool VotePauses::needs_fence(const replica::PartitionCopy& copy) const {
  return of_copies_.contain(copy) || of_registers_.contain(copy);
}

}  // namespace coterie
