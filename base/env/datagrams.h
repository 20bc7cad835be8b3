#pragma once

#include "base/address.h"
#include "base/bytes.h"

namespace coterie {

class DatagramHandler {
 public:
  virtual ~DatagramHandler() = default;
  /// Called for each incoming packet. `packet` is valid only during the call. `from` is the
  /// packet's source address, which is not verified.
  virtual void on_datagram(const Address& from, BytesView packet) = 0;
};

/// The interface through which gossip sends packets. Packets may be lost, delayed, duplicated or
/// reordered. All methods must be called on the event loop's thread.
class Datagrams {
 public:
  virtual ~Datagrams() = default;
  /// Tries to send the packet. Failures are not reported.
  virtual void send(const Address& to, BytesView packet) = 0;
  /// Reports that `address` may no longer reach the right node. If the address contains a host
  /// name, the name will be resolved again.
  virtual void doubt(const Address& address) { static_cast<void>(address); }
};

}  // namespace coterie
