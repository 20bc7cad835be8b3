#include "node/control/orders/staging.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>
#include <variant>

#include "base/codec.h"
#include "base/hash.h"
#include "base/limits.h"
#include "node/common/identity.h"
#include "ring/plan/under_way.h"
#include "ring/sites.h"
#include "ring/tilts.h"

namespace coterie {
namespace {

constexpr const char* staged_file = "staged";
constexpr std::uint16_t staged_format = 1;
constexpr std::uint16_t staged_format_with_replicas = 2;
constexpr std::uint16_t staged_format_with_sites = 3;
constexpr std::uint16_t staged_format_with_balance = 4;
constexpr std::size_t checksum_bytes = 8;

using plan::StagedChange;

/// Encodes one staged change for the file "staged". The file stores the variant index of each
/// StagedChange, so the alternatives of that variant must never be reordered.
struct StagedWriter {
  ByteWriter& writer;
  bool has_sites = false;

  void node(NodeId id) const {
    writer.u64(id.high);
    writer.u64(id.low);
  }
  void member(const Member& member) const {
    node(member.id);
    writer.sized(member.zone);
    writer.u32(member.weight);
    writer.sized(member.address);
    if (!has_sites) return;
    writer.sized(member.site);
    writer.u8(member.is_witness ? 1 : 0);
  }
  void operator()(const plan::Join& join) const { member(join.member); }
  void operator()(const plan::Replace& replace) const {
    node(replace.node);
    member(replace.by);
    writer.u8(replace.is_dead ? 1 : 0);
  }
  void operator()(const plan::Weigh& weigh) const {
    node(weigh.node);
    writer.u32(weigh.weight);
  }
  void operator()(const plan::Rezone& rezone) const {
    node(rezone.node);
    writer.sized(rezone.zone);
  }
  void operator()(const plan::Leave& leave) const { node(leave.node); }
  void operator()(const plan::Remove& remove) const { node(remove.node); }
  void operator()(const plan::Replicas& replicas) const {
    writer.u32(replicas.count);
    if (has_sites) writer.sized(text_of(replicas.sites));
  }
  void operator()(const plan::Resite& resite) const {
    node(resite.node);
    writer.sized(resite.site);
  }
  void operator()(const plan::Balance& balance) const {
    writer.varint(balance.moves.size());
    for (const auto& [handover, configuration] : balance.moves) {
      writer.u32(handover.partition.value);
      writer.u64(configuration.value);
      writer.u8(static_cast<std::uint8_t>(handover.new_owners.size()));
      for (const NodeId owner : handover.new_owners) node(owner);
    }
  }
};

struct Read {
  ByteReader& reader;
  bool has_sites = false;

  [[nodiscard]] NodeId node() const {
    const std::uint64_t high = reader.u64();
    return {.high = high, .low = reader.u64()};
  }
  [[nodiscard]] Member member() const {
    Member out{.id = node()};
    out.zone = reader.sized();
    out.weight = reader.u32();
    out.address = reader.sized();
    if (!has_sites) return out;
    out.site = reader.sized();
    out.is_witness = reader.u8() == 1;
    return out;
  }
  [[nodiscard]] plan::Balance balance() const {
    plan::Balance out;
    for (std::uint64_t left = reader.varint(); left > 0 && reader.ok(); --left) {
      auto& [handover, configuration] = out.moves.emplace_back();
      handover.partition = PartitionId{reader.u32()};
      configuration = ConfigurationNumber{reader.u64()};
      handover.new_owners.resize(reader.u8());
      for (NodeId& owner : handover.new_owners) owner = node();
    }
    return out;
  }
  /// Reads one staged change. Returns nullopt if its kind is unknown.
  [[nodiscard]] std::optional<StagedChange> change() const {
    switch (reader.u8()) {
      case 0:
        return plan::Join{.member = member()};
      case 1: {
        plan::Replace replace{.node = node(), .by = member()};
        replace.is_dead = reader.u8() == 1;
        return replace;
      }
      case 2: {
        const NodeId id = node();
        return plan::Weigh{.node = id, .weight = reader.u32()};
      }
      case 3: {
        const NodeId id = node();
        return plan::Rezone{.node = id, .zone = std::string(reader.sized())};
      }
      case 4:
        return plan::Leave{.node = node()};
      case 5:
        return plan::Remove{.node = node()};
      case 6: {
        plan::Replicas replicas{.count = reader.u32()};
        if (has_sites) replicas.sites = parse_sites(reader.sized()).value_or(std::vector<Site>());
        return replicas;
      }
      case 7:
        return plan::Resite{.node = node(), .site = std::string(reader.sized())};
      case 8:
        return balance();
      default:
        return std::nullopt;
    }
  }
};

std::uint16_t format_needed_by(const StagedChange& change) {
  const auto* join = std::get_if<plan::Join>(&change);
  const auto* replace = std::get_if<plan::Replace>(&change);
  const auto* replicas = std::get_if<plan::Replicas>(&change);
  if (replicas != nullptr) {
    return replicas->sites.empty() ? staged_format_with_replicas : staged_format_with_sites;
  }
  if (std::holds_alternative<plan::Resite>(change)) return staged_format_with_sites;
  if (std::holds_alternative<plan::Balance>(change)) return staged_format_with_balance;
  if (join == nullptr && replace == nullptr) return staged_format;
  const Member& member = join != nullptr ? join->member : replace->by;
  return member.site.empty() && !member.is_witness ? staged_format : staged_format_with_sites;
}

bool leaves(const Epoch& epoch, NodeId node) {
  return epoch.member(node) == nullptr || epoch.is_leaving(node);
}

/// A visitor that returns true if a staged change is already complete or in progress in the epoch.
struct IsDoneBy {
  const Epoch& epoch;

  bool operator()(const plan::Join& join) const { return epoch.member(join.member.id) != nullptr; }
  bool operator()(const plan::Replace& replace) const {
    return epoch.member(replace.by.id) != nullptr;
  }
  bool operator()(const plan::Weigh& weigh) const {
    const auto* member = epoch.member(weigh.node);
    return member != nullptr && member->weight == weigh.weight;
  }
  bool operator()(const plan::Rezone& rezone) const {
    const auto* member = epoch.member(rezone.node);
    return member != nullptr && member->zone == rezone.zone;
  }
  bool operator()(const plan::Leave& leave) const { return leaves(epoch, leave.node); }
  bool operator()(const plan::Remove& remove) const { return leaves(epoch, remove.node); }
  bool operator()(const plan::Replicas& replicas) const { return plan::is_target(epoch, replicas); }
  bool operator()(const plan::Resite& resite) const {
    const auto* member = epoch.member(resite.node);
    return member != nullptr && member->site == resite.site;
  }
  bool operator()(const plan::Balance& balance) const {
    if (balance.moves.empty()) return !is_tilted(epoch.members());
    // During a resize, the new owners do not fit into the table of the old ones.
    if (epoch.is_resizing()) return false;
    const std::vector<NodeId> owners = plan::owners_when_ended(epoch);
    return std::ranges::all_of(balance.moves, [&](const plan::Balance::Move& move) {
      const auto& [partition, wanted] = move.handover;
      return partition.value < epoch.partitions() &&
             std::ranges::equal(
                 wanted, std::span(owners).subspan(std::size_t{partition.value} * epoch.replicas(),
                                                   epoch.replicas()));
    });
  }
};

}  // namespace

Bytes Staging::encode(const Kept& kept) {
  Bytes out;
  ByteWriter writer(out);
  std::uint16_t version = staged_format;
  for (const StagedChange& change : kept.staged)
    version = std::max(version, format_needed_by(change));
  writer.u16(version);
  writer.varint(kept.staged.size());
  for (const StagedChange& change : kept.staged) {
    writer.u8(static_cast<std::uint8_t>(change.index()));
    std::visit(StagedWriter{writer, version >= staged_format_with_sites}, change);
  }
  writer.varint(kept.dropped.size());
  for (const std::string& line : kept.dropped) writer.sized(line);
  writer.u64(hash64(out));
  return out;
}

Result<Staging::Kept> Staging::decode(BytesView bytes) {
  const auto corrupt = [] {
    return fail(ErrorCode::corrupt,
                "the staged changes of this node are lost, because their file is damaged");
  };
  if (bytes.size() <= checksum_bytes) return corrupt();
  const BytesView body = bytes.substr(0, bytes.size() - checksum_bytes);
  ByteReader reader(body);
  if (ByteReader(bytes.substr(body.size())).u64() != hash64(body)) return corrupt();
  const std::uint16_t version = reader.u16();
  if (version < staged_format || version > staged_format_with_balance) {
    return fail(
        ErrorCode::unsupported_version,
        "the staged changes of this node are lost, because another version wrote their file");
  }
  Kept kept;
  const std::uint64_t staged = reader.varint();
  for (std::uint64_t i = 0; i < staged && reader.ok(); ++i) {
    auto change = Read{reader, version >= staged_format_with_sites}.change();
    if (!change) return corrupt();
    kept.staged.push_back(*std::move(change));
  }
  const std::uint64_t dropped = reader.varint();
  for (std::uint64_t i = 0; i < dropped && reader.ok(); ++i) {
    kept.dropped.emplace_back(reader.sized());
  }
  if (!reader.finished()) return corrupt();
  return kept;
}

Result<void> Staging::open() {
  const auto bytes = read_file(files_.blocking(), staged_file);
  if (!bytes) return std::unexpected(bytes.error());
  if (!*bytes) return {};
  auto kept = decode(**bytes);
  kept_ = stored_ =
      kept ? *kept : Kept{.staged = {}, .dropped = {kept.error().message + "; stage them again"}};
  return kept ? Result<void>() : replace_file(files_.blocking(), staged_file, encode(kept_));
}

void Staging::keep(Kept kept) {
  if (writing_ == 0) last_write_ = {};
  if (kept == kept_) return;
  kept_ = std::move(kept);
  ++writing_;
  files_.replace(staged_file, encode(kept_), [this, written = kept_](Result<void> wrote) mutable {
    if (wrote) stored_ = std::move(written);
    if (--writing_ == 0 && !wrote) kept_ = stored_;
    last_write_ = std::move(wrote);
  });
}

void Staging::when_stored(FileJobs::Done done) {
  if (writing_ == 0) return done(last_write_);
  files_.wait([this, then = std::move(done)](const Result<void>& waited) mutable {
    then(waited ? last_write_ : waited);
  });
}

Result<void> Staging::add(const Epoch& base, std::span<const NodeId> former, StagedChange change) {
  Kept next = kept_;
  if (auto fine = plan::stage(base, former, next.staged, std::move(change)); !fine) return fine;
  keep(std::move(next));
  return {};
}

Result<void> Staging::remove(NodeId node) {
  Kept next = kept_;
  const auto removed = std::erase_if(next.staged, [node](const StagedChange& change) {
    return std::ranges::count(plan::nodes_of(change), node) != 0;
  });
  if (removed == 0) {
    return fail(ErrorCode::not_found, "nothing is staged at this node for node " + to_hex(node));
  }
  keep(std::move(next));
  return {};
}

void Staging::clear() {
  keep({});
}

void Staging::settle(const Epoch& epoch, std::span<const NodeId> former, FileJobs::Done done) {
  Kept next{.staged = {}, .dropped = kept_.dropped};
  for (const StagedChange& change : kept_.staged) {
    if (std::visit(IsDoneBy{epoch}, change)) continue;
    if (auto fine = plan::stage(epoch, former, next.staged, change); !fine) {
      next.dropped.push_back(plan::words(change) + ": " + fine.error().message);
    }
  }
  if (next.dropped.size() > limits::nodes) {
    next.dropped.erase(next.dropped.begin(),
                       next.dropped.end() - static_cast<std::ptrdiff_t>(limits::nodes));
  }
  if (next != kept_) stored_ = next;
  keep(std::move(next));
  when_stored(std::move(done));
}

}  // namespace coterie
