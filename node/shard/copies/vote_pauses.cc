#include "node/shard/copies/vote_pauses.h"

#include <optional>
#include <span>

#include "base/codec.h"

namespace coterie {
namespace {

constexpr std::uint8_t pause_format = 1;

Bytes pause_key(PartitionId partition) {
  Bytes key = "v";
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

void VotePauses::add(const replica::PartitionCopy& copy) {
  const auto stored = store_.get(Space::meta, pause_key(copy.partition()));
  if (stored && !*stored) return;
  const auto through = stored ? decode_pause(**stored) : std::nullopt;
  // This copy may have forgotten its promises, so it must not vote on registers until its
  // configuration is later than `through`. If `through` is unreadable, play safe and wait for the
  // next configuration.
  through_[copy.partition()] = through.value_or(copy.configuration());
}

Result<void> VotePauses::begin(const replica::PartitionCopy& copy) {
  Write write{.space = Space::meta, .key = pause_key(copy.partition()), .frees_room = true};
  ByteWriter writer(write.value.emplace());
  writer.u8(pause_format);
  writer.u64(copy.configuration().value);
  const auto noted = store_.append(std::span(&write, 1));
  if (!noted) return std::unexpected(noted.error());
  through_[copy.partition()] = copy.configuration();
  return {};
}

Result<void> VotePauses::check(const replica::PartitionCopy& copy) const {
  const auto found = through_.find(copy.partition());
  if (found == through_.end() || copy.configuration() > found->second) return {};
  return fail(ErrorCode::unsure,
              "this copy was refilled and may have forgotten a promise; it votes again after the "
              "next change of its owners, or after `cluster-admin bucket fence`");
}

}  // namespace coterie
