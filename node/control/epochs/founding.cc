#include "node/control/epochs/founding.h"

#include <chrono>
#include <optional>
#include <utility>

#include "node/common/identity.h"
#include "ring/epoch_codec.h"

namespace coterie {
namespace {

constexpr auto accept_patience = std::chrono::seconds(5);
constexpr auto round_pause = std::chrono::milliseconds(300);
constexpr const char* proposal_path = "birth";

}  // namespace

Result<void> Founding::open() {
  const auto proposal = read_file(seams_.files, proposal_path);
  if (!proposal) return std::unexpected(proposal.error());
  if (!*proposal) return {};
  auto epoch = decode_epoch(**proposal);
  if (!epoch) return std::unexpected(epoch.error());
  birth_.resume(std::make_shared<const Epoch>(*std::move(epoch)));
  return {};
}

void Founding::begin() {
  if (seams_.epochs.newest() != nullptr) return;
  seams_.on_round();
  for (const auto& question : birth_.questions()) ask(question);
  timer_ = seams_.timers.start(round_pause, [this] { begin(); });
}

void Founding::ask(const Birth::Question& question) {
  const auto to = question.to;
  if (question.ask == Birth::Ask::accept) return ask_to_accept(to);
  seams_.questions.check_seal(to, round_pause, [this, to](std::optional<Silence> why) {
    if (!why) return ask_info(to);
    birth_.on_info(to, fail(ErrorCode::refused, words_after_door(*why)));
  });
}

void Founding::ask_info(const Address& to) {
  const auto make = [this](std::uint64_t id) {
    return wire::encode(wire::BirthInfo{.configuration_hash = birth_.configuration_hash()},
                        {.request_id = id});
  };
  seams_.calls.call(to, make, round_pause, [this, to](auto reply) {
    birth_.on_info(to, reply ? wire::decode<wire::BirthInfoReply>(reply->body)
                             : std::unexpected(reply.error()));
    const auto proposal = birth_.take_proposal();
    if (proposal == nullptr) return;
    if (auto kept = replace_file(seams_.files, proposal_path, encode_epoch(*proposal)); kept) {
      birth_.resume(proposal);
    } else {
      seams_.log.error("birth", kept.error().message);
    }
  });
}

void Founding::ask_to_accept(const Address& to) {
  const auto make = [this](std::uint64_t id) {
    const Bytes epoch = encode_epoch(*birth_.proposal());
    return wire::encode(wire::BirthAccept{.epoch = epoch}, {.request_id = id});
  };
  seams_.calls.call(to, make, accept_patience, [this, to](auto reply) {
    if (!reply) {
      birth_.on_refused(to, reply.error().message);
      return;
    }
    birth_.on_accepted(to);
    const auto epoch = birth_.decided();
    if (epoch != nullptr && seams_.epochs.newest() == nullptr) seams_.adopt(epoch);
  });
}

Bytes Founding::answer_info(const wire::Envelope& envelope) const {
  return wire::encode(birth_.info(seams_.is_empty()), envelope);
}

Result<Bytes> Founding::accept(BytesView body, const wire::Envelope& envelope) {
  const auto message = wire::decode<wire::BirthAccept>(body);
  if (!message) return std::unexpected(message.error());
  auto epoch = decode_epoch(message->epoch);
  if (!epoch) return std::unexpected(epoch.error());
  const auto& known = seams_.epochs.newest();
  if (known != nullptr && known->cluster() != epoch->cluster()) {
    return fail(ErrorCode::refused, "belongs to another cluster already");
  }
  if (known == nullptr) {
    if (auto taken = take_first(*std::move(epoch)); !taken) {
      return std::unexpected(std::move(taken.error()));
    }
  }
  return wire::encode(wire::EpochReply{}, envelope);
}

Result<void> Founding::take_first(Epoch epoch) {
  if (!seams_.is_empty()) {
    return fail(ErrorCode::refused,
                "its data directory holds data but no epoch; restore epochs/ from a backup, or "
                "empty the directory");
  }
  if (auto admitted = birth_.admits(epoch); !admitted) return admitted;
  if (birth_.is_proposer()) {
    // A node that proposes the first epoch also receives its own proposal. It agrees to that one,
    // but adopts the epoch only after all members have agreed. It refuses the proposals of other
    // nodes.
    const auto& own = birth_.proposal();
    if (own != nullptr && own->cluster() == epoch.cluster()) return {};
    return fail(ErrorCode::refused, "this node proposes another first epoch itself");
  }
  seams_.adopt(std::make_shared<const Epoch>(std::move(epoch)));
  if (seams_.epochs.newest() == nullptr) {
    return fail(ErrorCode::io, "this node cannot store the first epoch; its log says why");
  }
  return {};
}

}  // namespace coterie
