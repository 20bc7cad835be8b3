#pragma once

#include <memory>

#include "base/env/datagrams.h"
#include "base/env/uv/uv_loop.h"
#include "base/error.h"

namespace coterie {

class NetworkCut;

/// Datagrams over UDP. All methods are called on the loop's thread. The handler must not destroy
/// this object from within on_datagram().
class UvDatagrams final : public Datagrams {
 public:
  /// Binds to `address`, which must be numeric. Port 0 stands for any free port. Errors: io,
  /// invalid_argument.
  [[nodiscard]] static Result<std::unique_ptr<UvDatagrams>> open(UvLoop& loop,
                                                                 const Address& address,
                                                                 DatagramHandler& handler);
  UvDatagrams(const UvDatagrams&) = delete;
  UvDatagrams& operator=(const UvDatagrams&) = delete;
  ~UvDatagrams() override;

  /// Tries to send the packet. Drops it if `to` has a host name that is not resolved yet.
  void send(const Address& to, BytesView packet) override;
  void doubt(const Address& address) override;
  /// From now on, drops the packets that would cross `cut`, which may be null.
  void obey(std::shared_ptr<const NetworkCut> cut);
  /// Returns the bound address, including the port that the system chose if 0 was requested.
  [[nodiscard]] const Address& address() const;

 private:
  class Impl;
  explicit UvDatagrams(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace coterie
