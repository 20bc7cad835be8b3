#include "node/control/members/known_names.h"

#include <algorithm>
#include <utility>

#include "base/codec.h"
#include "base/limits.h"
#include "base/sealed_file.h"
#include "base/wire/codec.h"
#include "node/common/identity.h"
#include "node/common/ring_view.h"

namespace coterie {
namespace {

constexpr SealedFile names_file{.name = "the file `names` in the data directory"};
/// A process asks at most this many members for missing names. Perhaps nobody knows them.
constexpr std::size_t asked_for_names_most = 8;

Bytes encode_names(const NameById& names) {
  Bytes out;
  ByteWriter writer(out);
  for (const auto& [node, name] : names) {
    writer.u64(node.high);
    writer.u64(node.low);
    writer.sized(name);
  }
  return out;
}

Result<NameById> decode_names(BytesView bytes) {
  NameById out;
  ByteReader reader(bytes);
  while (reader.left() > 0) {
    NodeId node;
    node.high = reader.u64();
    node.low = reader.u64();
    const BytesView name = reader.sized();
    if (!reader.ok() || !is_node_name(name)) return names_file.damaged();
    out.emplace(node, name);
  }
  return out;
}

}  // namespace

Result<NameById> load_names(FileSystem& files) {
  const auto stored = read_file(files, names_path);
  if (!stored) return std::unexpected(stored.error());
  if (!*stored) return NameById();
  const auto content = names_file.unseal(**stored);
  if (!content) return std::unexpected(content.error());
  return decode_names(*content);
}

void KnownNames::open() {
  if (auto stored = load_names(seams_.files.blocking())) {
    names_ = *std::move(stored);
  } else {
    seams_.log.warn("names", stored.error().message + "; the node makes a new one");
  }
  note(seams_.gossip.self().id, own_name_);
}

void KnownNames::note(NodeId node, const std::string& name) {
  if (!is_node_name(name)) return;
  if (names_.size() >= limits::gossip_members && !names_.contains(node)) return;
  has_changed_ = std::exchange(names_[node], name) != name || has_changed_;
}

void KnownNames::heard(const gossip::Member& member) {
  if (member.id == seams_.gossip.self().id) return;
  if (const auto meta = decode_meta(member.meta)) note(member.id, meta->name);
  keep();
}

void KnownNames::on_epoch(const std::shared_ptr<const Epoch>& epoch,
                          const std::vector<NodeId>& newcomers) {
  epoch_ = epoch;
  is_stored_ = true;
  const auto is_gone = [&](const auto& entry) {
    return epoch->member(entry.first) == nullptr && seams_.gossip.find(entry.first) == nullptr &&
           std::ranges::count(newcomers, entry.first) == 0;
  };
  has_changed_ = std::erase_if(names_, is_gone) > 0 || has_changed_;
  keep();
}

void KnownNames::on_foreign_epoch(const std::shared_ptr<const Epoch>& epoch) {
  if (epoch_ == nullptr || epoch->number() > epoch_->number()) epoch_ = epoch;
  ask_for_missing();
}

void KnownNames::ask_for_missing() {
  if (epoch_ == nullptr || own_name_.empty()) return;
  bool is_missing = false;
  std::vector<const gossip::Member*> alive;
  for (const Member& member : epoch_->members()) {
    const auto* known = seams_.gossip.find(member.id);
    if (known != nullptr && !names_.contains(member.id)) heard(*known);
    is_missing = is_missing || (known == nullptr && !names_.contains(member.id));
    if (known != nullptr && known->state == gossip::MemberState::alive) alive.push_back(known);
  }
  if (!is_missing) return;
  const auto make = [](std::uint64_t id) {
    return wire::encode(wire::NodeFacts{.with_names = true}, {.request_id = id});
  };
  for (const auto* member : alive) {
    if (asked_.size() >= asked_for_names_most) return;
    if (member->id == seams_.gossip.self().id || !asked_.insert(member->id).second) continue;
    const auto on_reply = [this, node = member->id](const Result<Calls::Reply>& reply) {
      if (!reply) {
        asked_.erase(node);
      } else if (const auto facts = wire::decode<wire::NodeFactsReply>(reply->body)) {
        take(facts->node, facts->names);
      }
    };
    seams_.calls.call(member->address, make, limits::facts_patience, on_reply);
  }
}

Bytes KnownNames::told(bool is_all) const {
  if (is_all) return encode_names(names_);
  return own_name_.empty() ? Bytes() : encode_names({{seams_.gossip.self().id, own_name_}});
}

void KnownNames::take(NodeId from, BytesView names) {
  for (const auto& [node, name] : decode_names(names).value_or(NameById())) {
    if (node == from || !names_.contains(node)) note(node, name);
  }
  keep();
}

NodeNames KnownNames::all() const {
  std::vector<NamedNode> out;
  const auto add = [&](NodeId node, const Member* member) {
    const auto name = names_.find(node);
    const auto* known = seams_.gossip.find(node);
    const std::string in_epoch = member == nullptr ? "" : member->address;
    out.push_back({.id = to_hex(node),
                   .name = name == names_.end() ? "" : name->second,
                   .is_member = member != nullptr,
                   .address = known == nullptr ? in_epoch : known->address.text(),
                   .is_alive = known != nullptr && known->state == gossip::MemberState::alive});
  };
  if (epoch_ != nullptr) {
    for (const Member& member : epoch_->members()) add(member.id, &member);
  }
  for (const auto& entry : names_) add(entry.first, nullptr);
  return NodeNames(out);
}

void KnownNames::keep() {
  if (!is_stored_ || !has_changed_ || is_keeping_) return;
  has_changed_ = false;
  is_keeping_ = true;
  const auto then = [this](const Result<void>& kept) {
    is_keeping_ = false;
    if (kept) return keep();
    seams_.log.warn("names", kept.error().message);
    has_changed_ = true;  // The next event tries again.
  };
  seams_.files.replace(names_path, names_file.seal(encode_names(names_)), then);
}

}  // namespace coterie
