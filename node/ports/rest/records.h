#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "base/lifeline.h"
#include "base/session/memory.h"
#include "node/ports/rest/formats/answers.h"
#include "node/ports/rest/formats/requests.h"
#include "node/ports/rest/formats/url.h"
#include "node/service/local_client.h"
#include "ring/bucket.h"

namespace coterie::rest {

/// Reads and writes single records in a bucket of any kind. It is a handle that is cheap to copy.
struct Records {
  /// The state is valid only during the call.
  using Then = std::move_only_function<void(const Result<RecordState>&)>;

  service::LocalClient& client;
  const Bucket& bucket;
  /// Once it is cut, no further request is sent and no callback is called. Until then, the bucket
  /// must live.
  const Lifeline& lifeline;
  Quorums quorums = {};
  session::Memory* session = nullptr;  ///< must live as long as the bucket

  /// Returns why the request does not fit the bucket.
  [[nodiscard]] Result<void> check(const RecordRequest& request) const;
  /// Returns the quorum of the read with which a write begins. If the client's W needs fewer owners
  /// than the bucket's R, the read uses W, too. An R that the client states always applies.
  [[nodiscard]] wire::Quorum quorum_before_write() const;
  [[nodiscard]] session::Scope scope_of(BytesView key, BytesView sort_key) const {
    return session == nullptr ? session::Scope() : session::Scope::of_key(bucket.id, key, sort_key);
  }
  // These two call `then` later. A write must have passed check().
  void read(BytesView key, BytesView sort_key, Then then, BytesView at_least = {}) const;
  void write(const RecordRequest& request, Then then) const;
};

/// In a linearizable bucket, a context is the revision at which the record was last written.
[[nodiscard]] Bytes context_of(std::uint64_t revision);
[[nodiscard]] std::optional<std::uint64_t> revision_in(BytesView context);
/// Returns the error for a reply that cannot be decoded.
[[nodiscard]] std::unexpected<Error> bad_reply(bool may_have_written);

}  // namespace coterie::rest
