#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "base/address.h"
#include "base/bytes.h"
#include "base/error.h"
#include "tests/sim/env/world.h"

namespace coterie::sim {

/// One end of a connection. Side 0 has dialled, and side 1 has accepted.
struct WireEnd {
  std::uint64_t wire = 0;
  unsigned side = 0;

  [[nodiscard]] WireEnd other() const { return {wire, 1 - side}; }
};

/// The user of one end of a connection. The world calls it when something happens there.
class WireUser {
 public:
  virtual ~WireUser() = default;
  virtual void on_connected(WireEnd end) = 0;
  virtual void on_bytes(WireEnd end, Bytes bytes) = 0;
  /// Called when the connection is lost. This end is closed then.
  virtual void on_lost(WireEnd end, const Error& why) = 0;
};

class DoorUser {
 public:
  virtual ~DoorUser() = default;
  /// Called when somebody dials this address. To accept the connection, the user must call
  /// SimNetwork::hold(). Otherwise the connection is refused.
  virtual void on_knock(WireEnd end) = 0;
};

class PacketUser {
 public:
  virtual ~PacketUser() = default;
  virtual void on_packet(const Address& from, BytesView packet) = 0;
};

/// The simulated network between the nodes. It carries packets and connections. On a connection,
/// the data of each write arrives as a whole. The world's LinkFaults define what goes wrong.
/// SimTransport, SimListener and SimDatagrams use this class.
class SimNetwork {
 public:
  explicit SimNetwork(SimWorld& world);
  SimNetwork(const SimNetwork&) = delete;
  SimNetwork& operator=(const SimNetwork&) = delete;
  ~SimNetwork();

  [[nodiscard]] SimWorld& world() { return world_; }
  /// Returns the host name or IP address of a node.
  [[nodiscard]] static std::string host(NodeIndex node);

  /// Listens on an address. If its port is 0, a free one is chosen. The errors are the same as
  /// those of UvListener::listen.
  [[nodiscard]] Result<Address> open_door(Life life, Address address, DoorUser& user);
  void close_door(const Address& address, const DoorUser& user);
  [[nodiscard]] Result<Address> open_packets(Life life, Address address, PacketUser& user);
  void close_packets(const Address& address, const PacketUser& user);
  void send_packet(const Address& from, const Address& to, Life life, BytesView packet);

  /// Blocks a port for a node, as a wrong rule of a firewall does. The node can neither reach this
  /// port of others nor be reached there. Connections that exist stay open.
  void block_port(NodeIndex node, std::uint16_t port) { blocked_.insert({node, port}); }
  /// Breaks the way from one node to an address, as a firewall between two machines does.
  enum class Cut : std::uint8_t {
    drop,    // nothing passes, also on connections that exist
    refuse,  // new connections are refused, and those that exist are reset when they are used
  };
  void cut(NodeIndex from, const Address& to, Cut how) { cuts_[{from, to}] = how; }
  void mend_cuts() { cuts_.clear(); }

  /// Begins to connect. Later, either on_connected() or on_lost() is called.
  [[nodiscard]] WireEnd dial(Life life, const Address& to, WireUser& user);
  /// Sets the user of this end. Without a user (null), arriving data is kept for the next one.
  /// Returns false if the end is closed.
  bool hold(WireEnd end, WireUser* user);
  void write(WireEnd end, Bytes bytes);
  /// Stops or resumes the delivery of data at this end.
  void pause(WireEnd end, bool paused);
  /// Returns how many bytes were written at this end that the other side has not read yet.
  [[nodiscard]] std::size_t unread_bytes(WireEnd end) const;
  /// Closes this end. Data that was written before still arrives at the other side.
  void shut(WireEnd end);
  /// Returns the address of the other side.
  [[nodiscard]] Address peer(WireEnd end) const;

 private:
  struct End {
    Life life;
    Address address;
    WireUser* user = nullptr;
    bool is_open = true;
    bool is_paused = false;
    // Data that was not read yet; an empty item means that the other side has closed.
    std::deque<Bytes> arrived;
  };
  /// Carries data from one end to the other, in order. An empty item means that the writer has
  /// closed.
  struct Pipe {
    struct Item {
      Instant due;
      Bytes bytes;
    };
    std::deque<Item> items;
    bool is_moving = false;
    bool has_delivered = false;
    Instant blocked_since = Instant::max();
    std::size_t unread_bytes = 0;
  };
  struct Wire {
    End ends[2];
    Pipe pipes[2];  // pipes[i] carries the data that side i writes
    bool is_broken = false;
  };
  struct Door {
    Life life;
    DoorUser* user = nullptr;
  };
  struct PacketSocket {
    Life life;
    PacketUser* user = nullptr;
  };

  void knock(WireEnd dialler, const Address& to, Instant since);
  void move(WireEnd from);
  void carry(WireEnd from);
  void carry_loose(WireEnd from, const Bytes& bytes);
  void arrive(WireEnd at, Bytes bytes);
  void take(WireEnd at);
  void break_wire(std::uint64_t wire, const std::string& why);
  void lose_later(WireEnd end, Duration after, Error why);
  void lose(WireEnd end, const Error& why);
  void forget_if_over(std::uint64_t wire);
  void crash(NodeIndex node);
  [[nodiscard]] const LinkFaults& link_from(const Wire& wire, unsigned side) const;
  [[nodiscard]] Duration delay(const LinkFaults& link);
  [[nodiscard]] Wire* find(std::uint64_t wire);
  [[nodiscard]] NodeIndex node_at(const Address& address) const;
  [[nodiscard]] bool is_blocked(std::uint16_t port, Life one, Life other) const;
  [[nodiscard]] bool is_cut(const Wire& wire, Cut how) const;

  SimWorld& world_;
  Random random_;
  std::uint64_t observer_;
  std::map<std::uint64_t, Wire> wires_;
  std::uint64_t last_wire_ = 0;
  std::map<Address, Door> doors_;
  std::map<Address, PacketSocket> packets_;
  std::uint16_t last_port_ = 10000;
  std::set<std::pair<NodeIndex, std::uint16_t>> blocked_;
  std::map<std::pair<NodeIndex, Address>, Cut> cuts_;
};

}  // namespace coterie::sim
