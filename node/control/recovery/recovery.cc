#include "node/control/recovery/recovery.h"

#include <algorithm>

#include "base/codec.h"
#include "base/sealed_file.h"
#include "node/common/identity.h"

namespace coterie {
namespace {

constexpr const char* recovery_path = "recovery";
constexpr SealedFile recovery_file{
    .name = "the file `recovery` in the data directory",
    .format = 1,
    .advice = "start the node with --recover-as and --discard-data again, or replace the node"};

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
  writer.u64(recovery.life);
  writer.u8(static_cast<std::uint8_t>(recovery.votes));
  writer.u32(recovery.through.lineage);
  writer.u64(recovery.through.number);
  return recovery_file.seal(out);
}

Result<Recovery> decode_recovery(BytesView bytes) {
  const auto content = recovery_file.unseal(bytes);
  if (!content) return std::unexpected(content.error());
  ByteReader reader(*content);
  Recovery out;
  out.life = reader.u64();
  const std::uint8_t votes = reader.u8();
  out.votes = static_cast<Recovery::Votes>(votes);
  out.through.lineage = reader.u32();
  out.through.number = reader.u64();
  if (!reader.finished() || votes < 1 || votes > 3) return recovery_file.damaged();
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
