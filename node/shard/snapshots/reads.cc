#include "node/shard/snapshots/reads.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/wire/snapshot_limits.h"
#include "node/coordinator/reads/backup_page.h"
#include "node/service/range_checks.h"
#include "node/shard/snapshots/register_read.h"

namespace coterie::snapshots {
namespace {

Result<KeyRange> range_asked(const Kept& kept, const wire::SnapshotRead& request) {
  const Epoch& epoch = *kept.moment().epoch;
  const auto outside =
      fail(ErrorCode::invalid_argument, "the snapshot does not have these records");
  if (kept.sources(request.partition).empty()) return outside;
  if (request.part != wire::SnapshotPart::page) {
    const auto key = decode_key(request.key);
    const bool is_root = key && kept.has(key->bucket) && key->sort_key.empty();
    if (!is_root || epoch.partition(key->token) != request.partition) return outside;
    return KeyRange{Bytes(request.key), Bytes(request.key) + '\0'};
  }
  const auto scan = wire::decode_backup_scan(request.arguments);
  if (!scan) return std::unexpected(scan.error());
  for (const auto& bucket : scan->buckets) {
    if (!kept.has(bucket.id)) return outside;
  }
  if (auto known = service::check_resolvers(*scan, epoch); !known)
    return std::unexpected(known.error());
  return service::within(range_of(request.partition, epoch.partitions()), *scan);
}

/// Calls `read` when the records are in memory, and the budget of background work allows it.
void read_in_turn(const ReadParts& parts, Wanted wanted, BackgroundBudget::Step read) {
  parts.parked.when_at_hand(std::move(wanted),
                            [&budget = parts.budget, read = std::move(read)]() mutable {
                              budget.serve(std::move(read));
                            });
}

/// One read. It collects a range of records from a quorum, and then the pages of a large register
/// from any copy that has them. Its pending callbacks keep it alive.
class RunningRead : public std::enable_shared_from_this<RunningRead> {
 public:
  RunningRead(ReadParts parts, std::shared_ptr<Kept> kept, const wire::SnapshotRead& request,
              KeyRange range, OnRead done)
      : parts_(std::move(parts)),
        kept_(std::move(kept)),
        range_(std::move(range)),
        arguments_(request.arguments),
        writes_(request.writes),
        request_(request),
        done_(std::move(done)) {
    request_.key = range_.from;
    request_.arguments = arguments_;
    request_.writes = writes_;
  }

  void start() {
    read_in_turn(parts_, kept_->wanted(scan_of(range_)), [self = shared_from_this()] {
      auto own = self->kept_->page(self->scan_of(self->range_));
      if (!own) return self->done_(std::unexpected(own.error()));
      self->answers_[self->own_node()] = *std::move(own);
      self->collect();
      self->parts_.settle();
    });
  }

 private:
  using Reply = Result<wire::SnapshotScanReply>;
  using Step = void (RunningRead::*)();
  enum class Of : std::uint8_t { quorum, others };
  struct Fetched {
    Bytes record;
    std::set<NodeId> asked;
  };

  [[nodiscard]] NodeId own_node() const { return kept_->moment().self; }
  [[nodiscard]] wire::SnapshotScan scan_of(const KeyRange& range, bool has_pages = false) const {
    return {request_.snapshot, request_.partition, range.from, range.to, has_pages};
  }
  [[nodiscard]] KeyRange range_of_page(const PageName& page) const {
    const Bytes key = page_key(request_.key, page.number);
    return {key, key + '\0'};
  }

  /// Returns the nodes that this read may still ask, the best first.
  [[nodiscard]] std::vector<NodeId> candidates() const {
    std::vector<NodeId> out = kept_->sources(request_.partition);
    std::erase_if(out, [this](NodeId node) { return failed_.contains(node); });
    std::ranges::stable_sort(out, {}, [this](NodeId node) {
      return std::pair(kept_->is_away(node), parts_.calls.relays().is_far(node));
    });
    return out;
  }

  /// Calls `take` with the node's answer. Goes on with `next` when no answer is awaited any more.
  void ask(NodeId node, const wire::SnapshotScan& scan,
           std::function<void(const wire::SnapshotScanReply&)> take, Step next) {
    auto on_reply = [self = shared_from_this(), node, take = std::move(take),
                     next](const Reply& reply) {
      const Instant began = self->parts_.clock.now();
      self->note(node, reply ? nullptr : &reply.error());
      if (reply) take(*reply);
      if (--self->awaited_ == 0) (self.get()->*next)();
      self->parts_.budget.charge(began);
    };
    if (parts_.calls.ask_shard<wire::SnapshotScanReply>(
            node, scan.partition, scan, limits::snapshot_peer_wait, std::move(on_reply))) {
      ++awaited_;
      return;
    }
    const Error unreached{.code = ErrorCode::unavailable, .message = "it cannot be reached"};
    note(node, &unreached);
  }

  void note(NodeId node, const Error* failure) {
    kept_->note_answer(node, request_.partition, failure);
    if (failure == nullptr) return;
    failed_.insert(node);
    last_failure_ = "; node " + to_hex(node).substr(0, 8) + ": " + failure->message;
  }

  void collect() {
    const PartitionId partition = request_.partition;
    drop_restored_copies();
    std::vector<NodeId> all = candidates();
    if (failed_.contains(own_node()) || !kept_->quorum().is_reached(partition, all)) {
      const bool may_return = kept_->quorum().is_reached(partition, kept_->sources(partition));
      return done_(fail(may_return ? ErrorCode::unavailable : ErrorCode::refused,
                        "too few copies of partition " + std::to_string(partition.value) +
                            " are left" + last_failure_));
    }
    // All reads of a partition must use the same quorum, or they may see different changes.
    quorum_ = all;
    kept_->quorum().trim(partition, quorum_);
    if (ask_for_range(quorum_)) return;
    if (request_.part == wire::SnapshotPart::page) return answer_scan();
    std::erase_if(all, [this](NodeId node) { return kept_->is_away(node); });
    const bool wants_more =
        wants_further_copies({parts_.roles, *kept_->moment().epoch, request_, records(Of::quorum)});
    if (!wants_more || !ask_for_range(all)) answer_register();
  }

  /// Returns false if these nodes have all answered already. Otherwise collect() follows.
  bool ask_for_range(std::vector<NodeId> nodes) {
    std::erase_if(nodes, [this](NodeId node) { return answers_.contains(node); });
    if (nodes.empty()) return false;
    wire::SnapshotScan scan = scan_of(range_);
    scan.known_hash = coordinator::page_hash(answers_.at(own_node()).entries);
    for (const NodeId node : nodes) {
      ask(node, scan, std::bind_front(&RunningRead::take_answer, this, node),
          &RunningRead::collect);
    }
    if (awaited_ == 0) collect();
    return true;
  }

  [[nodiscard]] std::vector<BytesView> records(Of whom) const {
    std::vector<BytesView> out;
    for (const auto& [node, page] : answers_) {
      const Of group = std::ranges::count(quorum_, node) != 0 ? Of::quorum : Of::others;
      if (group == whom && !page.entries.empty()) out.emplace_back(page.entries.front().record);
    }
    return out;
  }

  void take_answer(NodeId node, const wire::SnapshotScanReply& reply) {
    CopyPage& page = answers_[node];
    page = {.is_truncated = reply.truncated,
            .rests = {.generation = reply.generation, .purged = reply.purged}};
    if (reply.is_known) page.entries = answers_.at(own_node()).entries;
    for (const auto& [key, record] : reply.entries)
      page.entries.push_back({Bytes(key), Bytes(record)});
  }

  /// All owners reach a purge's generation before any of them purges. A copy below it would bring
  /// deleted values back.
  void drop_restored_copies() {
    Generation purged;
    for (const auto& [node, page] : answers_) purged = std::max(purged, page.rests.purged);
    const Error old{.code = ErrorCode::unsure,
                    .message = "its copy is from an old state of a disk"};
    std::erase_if(answers_, [&](const auto& answer) {
      if (answer.second.rests.generation < purged) note(answer.first, &old);
      return failed_.contains(answer.first);
    });
  }

  void answer_scan() {
    std::vector<coordinator::OwnerPage> pages;
    for (const NodeId node : quorum_) {
      const CopyPage& page = answers_.at(node);
      pages.push_back({page.entries, page.is_truncated, page.rests.generation});
    }
    const auto flushes_of = [this](BucketId id) {
      return kept_->moment().epoch->bucket(id)->flushes;
    };
    const auto page = coordinator::backup_page(parts_.roles, *wire::decode_backup_scan(arguments_),
                                               std::move(pages), kept_->moment().time,
                                               coordinator::Copies::of_a_snapshot, flushes_of);
    if (!page) return done_(std::unexpected(page.error()));
    done_(wire::encode(wire::SnapshotReadReply{.result = *page}, {}));
  }

  void answer_register() {
    if (parts_.clock.now() > until_)
      return done_(fail(ErrorCode::expired, "the read took too long"));
    const bool is_cold =
        waits_ < limits::snapshot_page_waits && !parts_.store.is_at_hand(Space::records, {});
    const auto pages = [&](const PageName& name) -> Result<Bytes> {
      if (is_cold && !pages_.contains(name)) return Bytes();
      Fetched& page = pages_[name];
      if (!page.asked.insert(own_node()).second) return page.record;
      auto own = kept_->page(scan_of(range_of_page(name), true));
      if (own && !own->entries.empty()) page.record = std::move(own->entries.front().record);
      return page.record;
    };
    auto answer = read_register({parts_.roles, *kept_->moment().epoch, request_,
                                 records(Of::quorum), records(Of::others), pages});
    if (!answer) return done_(std::unexpected(answer.error()));
    if (answer->missing.empty()) return done_(std::move(answer->frame));
    const std::set<PageName> missing(answer->missing.begin(), answer->missing.end());
    if (!read_from_disk(missing)) fetch(missing);
  }

  /// Returns false if this shard has looked for all these pages already.
  bool read_from_disk(const std::set<PageName>& missing) {
    ParkedFrames::Request request{.whose = ParkedFrames::Whose::background};
    for (const PageName& name : missing) {
      if (!pages_.try_emplace(name).second) continue;
      request.wanted.push_back(
          {.key = range_of_page(name).from, .pinned = kept_->moment().records->table()});
    }
    if (request.wanted.empty()) return false;
    ++waits_;
    const auto go_on = [self = shared_from_this()](bool /*is_in_time*/) {
      self->answer_register();
      self->parts_.settle();
    };
    if (!parts_.parked.park(std::move(request), go_on)) answer_register();
    return true;
  }

  /// Asks the next owner for each page. A page names its version, so any copy will do.
  void fetch(const std::set<PageName>& missing) {
    const std::vector<NodeId> nodes = candidates();
    bool has_asked = false;
    for (const PageName& name : missing) {
      Fetched& page = pages_[name];
      const auto is_asked = [&page](NodeId node) { return page.asked.contains(node); };
      const auto node = std::ranges::find_if_not(nodes, is_asked);
      if (node == nodes.end()) continue;
      page.asked.insert(*node);
      has_asked = true;
      const auto take = [&page](const wire::SnapshotScanReply& reply) {
        if (!reply.entries.empty()) page.record = reply.entries.front().record;
      };
      ask(*node, scan_of(range_of_page(name), true), take, &RunningRead::answer_register);
    }
    if (awaited_ > 0) return;
    if (has_asked) return answer_register();
    done_(fail(ErrorCode::unavailable, "no copy has a page of a partition key" + last_failure_));
  }

  const ReadParts parts_;
  const std::shared_ptr<Kept> kept_;
  const KeyRange range_;
  const Bytes arguments_;
  const Bytes writes_;
  wire::SnapshotRead request_;  // points into the three members above
  OnRead done_;
  const Instant until_ = parts_.clock.now() + limits::snapshot_read_wait;
  std::vector<NodeId> quorum_;
  std::map<NodeId, CopyPage> answers_;
  std::map<PageName, Fetched> pages_;
  std::set<NodeId> failed_;
  std::string last_failure_;
  std::size_t awaited_ = 0;
  std::size_t waits_ = 0;  // for the disk
};

}  // namespace

void serve_read(const ReadParts& parts, std::shared_ptr<Kept> kept,
                const wire::SnapshotRead& request, OnRead done) {
  auto range = range_asked(*kept, request);
  if (!range) return done(std::unexpected(range.error()));
  std::make_shared<RunningRead>(parts, std::move(kept), request, *std::move(range), std::move(done))
      ->start();
}

void serve_read(const ReadParts& parts, std::shared_ptr<Kept> kept,
                const wire::SnapshotScan& request, OnRead done) {
  const Wanted wanted = kept->wanted(request);
  auto answer = [kept = std::move(kept), scan = request, wanted, done = std::move(done)]() mutable {
    scan.from = wanted.key;
    scan.to = wanted.to;
    const auto page = kept->page(scan);
    if (!page) return done(std::unexpected(page.error()));
    done(wire::encode(scan_reply<wire::SnapshotScanReply>(*page, scan.known_hash), {}));
  };
  read_in_turn(parts, wanted, std::move(answer));
}

}  // namespace coterie::snapshots
