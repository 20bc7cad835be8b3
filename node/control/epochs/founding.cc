#include "node/control/epochs/founding.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "base/limits.h"
#include "node/common/identity.h"
#include "ring/epoch_codec.h"

namespace coterie {
namespace {

constexpr auto accept_patience = std::chrono::seconds(5);
constexpr auto round_pause = std::chrono::milliseconds(300);
constexpr const char* proposal_path = "birth";
/// A node waits this many rounds before it founds a cluster. If an older cluster exists, its
/// members probe this address once a second, so the node hears of it in that time.
constexpr unsigned listening_rounds = 4;
/// The node waits longer once it has seen a sign of an older cluster.
constexpr unsigned listening_rounds_after_contact = 30;

}  // namespace

Result<void> Founding::open() {
  if (seams_.epochs.newest() != nullptr) {
    auto mistake = read_file(seams_.files.blocking(), mistake_path);
    if (!mistake) return std::unexpected(mistake.error());
    mistake_ = *std::move(mistake);
    return {};
  }
  // An operator has deleted the cluster that was founded by mistake, but perhaps not this file.
  (void)seams_.files.blocking().remove(mistake_path);
  const auto proposal = read_file(seams_.files.blocking(), proposal_path);
  if (!proposal) return std::unexpected(proposal.error());
  if (!*proposal) return {};
  auto epoch = decode_epoch(**proposal);
  if (!epoch) return std::unexpected(epoch.error());
  birth_.resume(std::make_shared<const Epoch>(*std::move(epoch)));
  return {};
}

void Founding::begin() {
  if (seams_.epochs.newest() != nullptr || is_held_) return;
  seams_.on_round();
  if (!is_listening()) {
    for (const auto& question : birth_.questions()) ask(question);
  }
  alarm_.start(round_pause);
}

bool Founding::is_listening() const {
  return birth_.is_proposer() && birth_.proposal() == nullptr &&
         rounds_ < (has_contact_ ? listening_rounds_after_contact : listening_rounds);
}

std::vector<std::string> Founding::blockers() const {
  if (!is_listening()) return birth_.blockers();
  return {"this node first listens whether an older cluster has a member at its address"};
}

void Founding::note_foreign(const Epoch& epoch) {
  is_held_ = is_held_ || birth_.has_outgrown(epoch);
}

void Founding::note_mistake(const Epoch& older) {
  const auto member = std::ranges::find(older.members(), birth_.own_address(), &Member::address);
  if (mistake_ || member == older.members().end()) return;
  const auto id = to_hex(member->id);
  mistake_ =
      "this node has stopped serving: it started without data and founded a new cluster, but a "
      "cluster of " +
      std::to_string(older.members().size()) + " nodes with the same name has the member " + id +
      " at its address. If the data of that member is lost, stop this node and start it with "
      "`coterie-node --recover-as " +
      id +
      " --discard-data --config FILE`, which also deletes what clients have written to the new "
      "cluster. To keep the new cluster, stop all nodes of the old one, or remove that member from "
      "it; then delete the file `" +
      mistake_path + "` in this node's data directory, and restart this node";
  seams_.log.error("birth", *mistake_);
  // Without the file, the node would serve again after each start, until it is told again.
  seams_.files.replace(mistake_path, *mistake_, [this](const Result<void>& kept) {
    if (!kept) seams_.log.error("birth", kept.error().message);
  });
  seams_.on_mistake();
}

void Founding::ask(const Birth::Question& question) {
  const auto to = question.to;
  if (question.ask == Birth::Ask::accept) return ask_to_accept(to);
  seams_.questions.check_seal(to, limits::facts_patience, [this, to](std::optional<Silence> why) {
    if (!why) return ask_info(to);
    birth_.on_info(to, fail(ErrorCode::refused, words_after_door(*why)));
  });
}

void Founding::ask_info(const Address& to) {
  const auto make = [this](std::uint64_t id) {
    return wire::encode(wire::BirthInfo{.configuration_hash = birth_.configuration_hash()},
                        {.request_id = id});
  };
  seams_.calls.call(to, make, limits::facts_patience, [this, to](auto reply) {
    birth_.on_info(to, reply ? wire::decode<wire::BirthInfoReply>(reply->body)
                             : std::unexpected(reply.error()));
    const auto proposal = birth_.take_proposal();
    // Only one proposal may ever be stored.
    if (proposal == nullptr || is_held_ || is_keeping_proposal_) return;
    is_keeping_proposal_ = true;
    const auto then = [this, proposal](const Result<void>& kept) {
      is_keeping_proposal_ = false;
      if (!kept) return seams_.log.error("birth", kept.error().message);
      birth_.resume(proposal);
      if (is_held_) return;
      for (const auto& question : birth_.questions()) ask(question);
    };
    seams_.files.replace(proposal_path, encode_epoch(*proposal), then);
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
    if (epoch != nullptr && seams_.epochs.newest() == nullptr && !is_held_)
      seams_.adopt(epoch, [] {});
  });
}

Bytes Founding::answer_info(const wire::Envelope& envelope) const {
  return wire::encode(birth_.info(seams_.is_empty() && !is_held_), envelope);
}

void Founding::accept(BytesView body, const wire::Envelope& envelope,
                      std::function<void(Result<Bytes>)> send) {
  const auto message = wire::decode<wire::BirthAccept>(body);
  auto decoded = message ? decode_epoch(message->epoch) : std::unexpected(message.error());
  if (!decoded) return send(std::unexpected(decoded.error()));
  const auto epoch = std::make_shared<const Epoch>(*std::move(decoded));
  if (auto fine = check_first(epoch); !fine) return send(std::unexpected(std::move(fine.error())));
  if (seams_.epochs.newest() != nullptr || birth_.is_proposer()) {
    return send(wire::encode(wire::EpochReply{}, envelope));
  }
  seams_.adopt(epoch, [this, epoch, envelope, reply = std::move(send)] {
    const auto& known = seams_.epochs.newest();
    if (known == nullptr || known->cluster() != epoch->cluster()) {
      return reply(fail(ErrorCode::io, "this node cannot store the first epoch; its log says why"));
    }
    reply(wire::encode(wire::EpochReply{}, envelope));
  });
}

Result<void> Founding::check_first(const std::shared_ptr<const Epoch>& epoch) {
  if (const auto& known = seams_.epochs.newest()) {
    if (known->cluster() == epoch->cluster()) return {};
    if (Birth::is_founded_within(*known, *epoch)) note_mistake(*epoch);
    return fail(ErrorCode::refused, "belongs to another cluster already");
  }
  if (epoch->member(birth_.self()) == nullptr && birth_.has_outgrown(*epoch)) {
    seams_.on_foreign(epoch);
    return fail(ErrorCode::refused, "the epoch does not contain this node");
  }
  if (is_held_) return fail(ErrorCode::refused, "an older cluster has a member at its address");
  if (!seams_.is_empty()) {
    return fail(ErrorCode::refused,
                "its data directory holds data but no epoch; restore epochs/ from a backup, or "
                "empty the directory");
  }
  if (auto admitted = birth_.admits(*epoch); !admitted) return admitted;
  if (birth_.is_proposer()) {
    // A node that proposes the first epoch also receives its own proposal. It agrees to that one,
    // but adopts the epoch only after all members have agreed. It refuses the proposals of other
    // nodes.
    const auto& own = birth_.proposal();
    if (own != nullptr && own->cluster() == epoch->cluster()) return {};
    return fail(ErrorCode::refused, "this node proposes another first epoch itself");
  }
  return {};
}

}  // namespace coterie
