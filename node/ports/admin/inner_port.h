#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "base/env/byte_streams.h"
#include "node/common/port.h"
#include "node/process/node.h"

namespace coterie::admin {

struct InnerRequest {
  std::string_view method = "GET";
  std::string target;      ///< the path and the query, percent-encoded
  std::string lines = {};  ///< further headers, each with its line end
  BytesView body = {};
};

struct InnerAnswer {
  int status = 0;
  std::string context;  ///< the header Coterie-Context
  std::string body;
  std::string warning = {};  ///< the header Coterie-Warning
};

/// A server of the HTTP port that has no address. The admin port hands it requests in memory, so
/// the console needs no setting, and meets the same rules and rights as any client of that port.
/// May be used from any thread. The node must outlive it.
class InnerPort {
 public:
  /// Gives each shard a task, so call this before the node runs.
  InnerPort(Node& node, const Port& port);

  /// Waits for the answer. The server trusts `sender.certificate_user`, so the caller must have
  /// logged this user in. Errors: unavailable; unknown_outcome, unless the request is a GET.
  [[nodiscard]] Result<InnerAnswer> ask(const InnerRequest& request, StreamEnds sender) const;

 private:
  Node& node_;
  std::size_t task_;
};

}  // namespace coterie::admin
