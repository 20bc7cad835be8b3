#include "node/control/recovery/recovery.h"

#include <algorithm>
#include <string>

#include "base/codec.h"
#include "base/hash.h"
#include "node/common/identity.h"

namespace coterie {
namespace {

constexpr const char* recovery_path = "recovery";
constexpr std::uint16_t recovery_format = 1;

}  // namespace

void further_votes(Recovery& recovery, const Epoch& newest,
                   const std::map<NodeId, wire::LifeMarkReply>& replies) {
  using Votes = Recovery::Votes;
  const EpochNumber slot{.lineage = newest.number().lineage, .number = newest.number().number + 1};
  if (recovery.votes == Votes::through && slot.lineage > recovery.through.lineage) {
    recovery.votes = Votes::unknown;
  }
  if (recovery.votes == Votes::through && slot > recovery.through) recovery.votes = Votes::over;
  if (recovery.votes != Votes::unknown) return;
  const auto& voters = newest.voters();
  const auto agree = std::ranges::count_if(voters, [&](NodeId voter) {
    const auto at = replies.find(voter);
    return at != replies.end() && at->second.may_vote && !at->second.has_accepted &&
           at->second.epoch == newest.number();
  });
  if (static_cast<std::size_t>(agree) <= voters.size() / 2) return;
  recovery.votes = Votes::through;
  recovery.through = slot;
}

Bytes encode_recovery(const Recovery& recovery) {
  Bytes out;
  ByteWriter writer(out);
  writer.u16(recovery_format);
  writer.u64(recovery.life);
  writer.u8(static_cast<std::uint8_t>(recovery.votes));
  writer.u32(recovery.through.lineage);
  writer.u64(recovery.through.number);
  writer.u64(hash64(out));
  return out;
}

Result<Recovery> decode_recovery(BytesView bytes) {
  ByteReader reader(bytes);
  const std::uint16_t format = reader.u16();
  if (reader.ok() && format > recovery_format) {
    return fail(ErrorCode::unsupported_version,
                "the file `recovery` has format " + std::to_string(format) +
                    ", which a newer coterie-node wrote; use that version or a later one");
  }
  Recovery out;
  out.life = reader.u64();
  const std::uint8_t votes = reader.u8();
  out.votes = static_cast<Recovery::Votes>(votes);
  out.through.lineage = reader.u32();
  out.through.number = reader.u64();
  const std::uint64_t sum = reader.u64();
  const bool is_known = votes >= 1 && votes <= 3;
  if (!reader.finished() || !is_known || sum != hash64(bytes.substr(0, bytes.size() - 8))) {
    return fail(ErrorCode::corrupt,
                "the file `recovery` in the data directory is damaged; start the node with "
                "--recover-as and --discard-data again, or replace the node");
  }
  return out;
}

Result<std::optional<Recovery>> load_recovery(FileSystem& files) {
  const auto bytes = read_file(files, recovery_path);
  if (!bytes) return std::unexpected(bytes.error());
  if (!*bytes) return std::nullopt;
  auto recovery = decode_recovery(**bytes);
  if (!recovery) return std::unexpected(std::move(recovery.error()));
  return *recovery;
}

Result<void> keep_recovery(FileSystem& files, const Recovery& recovery) {
  return replace_file(files, recovery_path, encode_recovery(recovery));
}

}  // namespace coterie
