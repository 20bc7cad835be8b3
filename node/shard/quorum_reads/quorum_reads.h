#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "base/env/alarm.h"
#include "base/small_vector.h"
#include "node/coordinator/common/memory_gauge.h"
#include "node/coordinator/linearizable/read_partners.h"
#include "node/registers/quorum_read.h"
#include "node/service/service.h"
#include "node/shard/quorum_reads/questions.h"

namespace coterie::quorum_reads {

/// Serves reads of registers without their coordinator. The first try asks a majority of the
/// owners, and the second asks all. If both fail, the read ends with not_owner, and its caller
/// sends it to the coordinator. Only the shard's thread may use this class.
class QuorumReads {
 public:
  struct Parts {
    const RecordRoles& roles;
    Questions::Parts questions;
    std::uint16_t shards = 1;
    ClampedClock& clock;
    Timers& timers;
    PeerLinks& links;
    service::Placements& placements;
    service::Service& service;
    MemoryGauge memory = {};
  };

  explicit QuorumReads(Parts parts);

  void set_view(std::shared_ptr<const RingView> view);
  /// The read is answered in a later event.
  void add(service::FollowerRead read);
  [[nodiscard]] Questions& questions() { return questions_; }
  /// Returns how often a read was sent again because an owner did not answer in time.
  [[nodiscard]] std::uint64_t hedges() const { return hedges_; }

 private:
  using Subject = registers::QuorumRead::Subject;
  /// The calls that share one quorum read. They have the same register.
  struct Group {
    std::vector<registers::Queued> calls;
    service::FollowerRead first;  // its call has moved to `calls`
    registers::QuorumRead quorum_read;
    std::size_t subjects = 0;
    std::size_t awaited = 0;  // the votes that have not come
    bool is_decided = false;
    std::size_t held_bytes = 0;  // as counted in held_bytes_
    bool is_second = false;
    bool is_race = false;  // true if it asks all owners
    Instant began;
    Instant late_at = Instant::max();
    coordinator::Waits waits;
    void reset() { calls.clear(); }
  };

  void begin_all();
  void form_groups();
  [[nodiscard]] bool begin(std::uint64_t id, Group& group);
  [[nodiscard]] bool add_subject(const Group& group, Bytes partition_key, Bytes key,
                                 std::vector<Subject>& subjects);
  void ask(std::uint64_t id, Group& group, std::size_t subject, std::uint64_t flush_step);
  void on_vote(const Questions::Ticket& ticket, const registers::QuorumRead::Vote* vote);
  void note_success(const Group& group, std::size_t last_subject);
  void end_decided();
  void look_at_late();
  void repeat(std::uint64_t id);
  void answer(std::uint64_t id);
  void dismiss(std::uint64_t id);
  void release(std::uint64_t id);
  [[nodiscard]] PartitionId partition_of(BytesView key) const;

  Parts parts_;
  std::shared_ptr<const RingView> view_;
  std::vector<NodeId> older_;  // the nodes that do not know wire::Glance, sorted
  Questions questions_;
  coordinator::ReadPartners partners_;
  std::vector<service::FollowerRead> added_;
  coordinator::Slab<Group> groups_;
  SmallVector<std::uint64_t, 8> due_;      // the groups whose quorum read has yet to begin
  SmallVector<std::uint64_t, 8> decided_;  // those whose quorum read is no longer open
  std::size_t subjects_ = 0;
  std::size_t held_bytes_ = 0;
  std::uint64_t hedges_ = 0;
  Alarm begin_due_;
  Alarm late_due_;
};

}  // namespace coterie::quorum_reads
