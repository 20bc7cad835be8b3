#pragma once

#include <memory>
#include <variant>

#include "base/bytes.h"
#include "base/error.h"
#include "base/wire/messages_registers.h"

namespace coterie::service {

using AnyRequest = std::variant<wire::Get, wire::Put, wire::Scan, wire::Apply>;
using AnyReply = std::variant<wire::GetReply, wire::PutReply, wire::ScanReply, wire::ApplyReply>;

/// A request with its own copy of the bytes that it points to. It can wait, or move to another
/// thread.
class OwnedRequest {
 public:
  explicit OwnedRequest(const AnyRequest& request);
  OwnedRequest(OwnedRequest&&) = default;
  OwnedRequest& operator=(OwnedRequest&&) = default;
  ~OwnedRequest();

  [[nodiscard]] const AnyRequest& request() const { return request_; }
  /// Returns the total size of the request's keys and values.
  [[nodiscard]] std::size_t bytes() const { return bytes_.size(); }

 private:
  AnyRequest request_;
  Bytes bytes_;
};

/// The answer to a request, on its way to the client. It can move to another thread.
struct Answer {
  /// Returns a typed answer with its own copy of the bytes that `reply` points to.
  [[nodiscard]] static Answer copy_of(Result<AnyReply> reply);

  /// The encoded answer for a client on a socket, or the bytes into which `typed` points.
  Bytes bytes;
  /// The answer for a client inside the node. Null for a client on a socket.
  std::unique_ptr<Result<AnyReply>> typed = {};
  bool has_records = false;  ///< true for a page of a scan that has found records
};

}  // namespace coterie::service
