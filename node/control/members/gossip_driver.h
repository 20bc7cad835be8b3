#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/address.h"
#include "base/bytes.h"
#include "base/env/alarm.h"
#include "base/env/clock.h"
#include "base/env/datagrams.h"
#include "base/env/timers.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/random.h"
#include "gossip/encryption/cipher.h"
#include "gossip/gossip.h"
#include "gossip/packet.h"
#include "node/common/ring_view.h"
#include "node/control/members/calls.h"
#include "node/control/members/gossip_keys.h"
#include "ring/epoch.h"

namespace coterie {

/// Connects gossip, which does no I/O, with the network and the timers.
class GossipDriver {
 public:
  struct Seams {
    const Clock& clock;
    Timers& timers;
    Calls& calls;
    GossipKeys& keys;
    std::function<void(const gossip::Event&)> on_event;
    /// Called each time gossip has processed an input, such as a packet or a timer. Any events that
    /// the input caused have already gone to on_event.
    std::function<void(bool has_events)> on_step;
    /// Called if a node of version 0.3 or older refuses to tell its time over TCP.
    std::function<void()> on_ping_refused;
  };
  GossipDriver(Seams seams, gossip::Gossip::Options options,
               std::unique_ptr<gossip::PacketSeal> seal, Random random);

  /// Sets the socket through which gossip packets are sent. Call this once, before any other
  /// function except note_unsure(), set_wide_area() and on_epoch().
  void attach(Datagrams& datagrams) { datagrams_ = &datagrams; }
  void join(const std::vector<Address>& seeds);
  /// See Gossip::refresh().
  void refresh();
  /// Gives gossip the addresses of any members of `epoch` that gossip does not know yet. Gossip
  /// then contacts them, which is how a new member learns about the cluster.
  void greet(const Epoch& epoch);
  /// Announces to the other nodes that this node is leaving. Calls `done` when they have been told,
  /// or after one second at the latest.
  void leave(std::function<void()> done);
  void on_datagram(const Address& from, BytesView packet);
  /// Replies to a peer's request to exchange member tables, or to its ping over TCP.
  [[nodiscard]] Result<Bytes> answer(BytesView body, const wire::Envelope& envelope);

  /// Switches between the usual times and those of gossip::for_wide_area().
  void set_wide_area(bool is_wide);
  /// Sets the newest epoch. Every packet from then on carries its number.
  void on_epoch(const Epoch& epoch);
  /// Tells the other nodes which of this node's copies are unsure and must not count towards a
  /// quorum, and which do not vote in linearizable buckets. Both are made by mark_partitions().
  /// `wider_marks` is announced in place of `marks` if it is not empty, and if there is room.
  void note_unsure(BytesView marks, BytesView without_votes = {}, BytesView wider_marks = {});
  /// Tells the other nodes which live nodes this node cannot reach, as many as fit.
  void note_unreached(std::vector<Unreached> unreached);
  /// Announces the nodes that answer this node late, as far as there is room.
  void note_slow(std::vector<SlowNode> slow);
  /// Announces MemberMeta::disks. Other fields make room for it.
  void note_disks(const DiskTrouble& disks);
  /// Announces MemberMeta::unconfirmed_since and MemberMeta::risk_gaps.
  void note_unconfirmed(std::optional<WallTime> since, RiskGaps gaps);
  void note_agreed_time(std::optional<Duration> base) { gossip_.set_agreed_time(base); }

  [[nodiscard]] const gossip::Gossip& gossip() const { return gossip_; }
  [[nodiscard]] const gossip::PacketSeal& seal() const { return *seal_; }
  [[nodiscard]] gossip::Counters counters() const {
    return cipher_ ? cipher_->add_drops(gossip_.counters()) : gossip_.counters();
  }

 private:
  template <class Entry>
  void note_nodes(std::vector<Entry> MemberMeta::*list, std::vector<Entry> nodes);
  void perform();
  void send(const gossip::OutPacket& packet);
  void take_plain(const Address& from, BytesView packet);
  void on_other_key(std::uint32_t sender);
  void exchange(const gossip::OutExchange& exchange);
  void read_clock(const gossip::OutExchange& ping);
  void take(const gossip::Event& event);
  void on_alarm();

  Seams seams_;
  std::unique_ptr<gossip::PacketSeal> seal_;
  gossip::Settings usual_settings_;
  bool is_wide_area_ = false;
  gossip::Gossip gossip_;
  // Encrypts and decrypts gossip packets. Set only if this node has a certificate.
  std::optional<gossip::Cipher> cipher_;
  // The earliest time at which a packet encrypted with an unknown key may trigger another key
  // exchange.
  Instant next_key_exchange_;
  gossip::Outbox outbox_;
  Datagrams* datagrams_ = nullptr;
  // Members of the epoch that gossip did not know and was therefore told to contact. This is done
  // only once for each member.
  std::set<NodeId> greeted_;
  Alarm alarm_{seams_.timers, [this] { on_alarm(); }};
  std::function<void()> on_left_;
  Alarm leave_timeout_{seams_.timers, [this] {
                         if (on_left_) std::exchange(on_left_, nullptr)();
                       }};
};

}  // namespace coterie
