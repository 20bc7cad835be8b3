#include "ring/paxos/acceptor_codec.h"

#include <string>
#include <string_view>
#include <utility>

#include "base/codec.h"
#include "base/sealed_file.h"
#include "ring/epoch_codec.h"

namespace coterie::paxos {
namespace {

constexpr SealedFile vote_file{.name = "the stored vote", .format = 1};

std::unexpected<Error> corrupt(std::string_view what) {
  return fail(ErrorCode::corrupt, "the stored vote is damaged: " + std::string(what));
}

void write(ByteWriter& writer, const Ballot& ballot) {
  writer.u64(ballot.round);
  writer.u64(ballot.proposer.high);
  writer.u64(ballot.proposer.low);
}

Ballot read_ballot(ByteReader& reader) {
  Ballot ballot;
  ballot.round = reader.u64();
  ballot.proposer.high = reader.u64();
  ballot.proposer.low = reader.u64();
  return ballot;
}

}  // namespace

Bytes encode_acceptor(const AcceptorState& state) {
  Bytes out;
  ByteWriter writer(out);
  writer.u32(state.slot.lineage);
  writer.u64(state.slot.number);
  write(writer, state.promised);
  write(writer, state.accepted);
  writer.sized(state.value == nullptr ? Bytes{} : encode_epoch(*state.value));
  return vote_file.seal(out);
}

Result<AcceptorState> decode_acceptor(BytesView bytes) {
  const auto content = vote_file.unseal(bytes);
  if (!content) return std::unexpected(content.error());
  if (ByteReader(bytes).u16() == 0) return corrupt("its format is 0");
  ByteReader reader(*content);
  AcceptorState state;
  state.slot.lineage = reader.u32();
  state.slot.number = reader.u64();
  state.promised = read_ballot(reader);
  state.accepted = read_ballot(reader);
  const BytesView value = reader.sized();
  if (!reader.finished()) return corrupt("it is truncated or too long");
  if (state.accepted > state.promised)
    return corrupt("its accepted ballot is higher than its promised one");
  if (state.accepted.is_none() != value.empty()) return corrupt("the accepted epoch is missing");
  if (value.empty()) return state;
  auto epoch = decode_epoch(value);
  if (!epoch) return std::unexpected(std::move(epoch.error()));
  if (epoch->number() != state.slot) return corrupt("the accepted epoch has the wrong number");
  state.value = std::make_shared<const Epoch>(*std::move(epoch));
  return state;
}

}  // namespace coterie::paxos
