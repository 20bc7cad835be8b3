#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "base/wire/batch.h"
#include "node/ports/http/message.h"
#include "node/ports/rest/formats/url.h"

/// Reads what clients ask for, from headers and JSON bodies. Errors: invalid_argument, too_large.
namespace coterie::rest {

/// A request for one record.
struct RecordRequest {
  enum class Kind : std::uint8_t { get, put, remove, change };

  Kind kind = Kind::get;
  Bytes key = {};
  Bytes sort_key = {};
  /// Without a context, a write replaces the values that the record has now.
  std::optional<Bytes> context = {};
  Bytes value = {};  ///< for a change: an encoded merging::Change
  std::uint64_t ttl_ms = 0;
  std::uint64_t expires_ms = 0;  ///< as in wire::Put
  wire::Condition condition = wire::Condition::none;
  std::uint64_t revision = 0;  ///< of the condition
  /// If true, a read must find the revision first, and write_may_replace() must accept it.
  bool has_tag_lists = false;
  wire::Precheck precheck = wire::Precheck::none;

  /// Derives `ttl_ms` from `expires_ms`, which older nodes do not know.
  void set_time_to_live(WallTime now);
};
/// Sets the context, the condition and the time of expiry of a write.
[[nodiscard]] Result<void> read_write_headers(const http::Request& request, RecordRequest& write);
/// Evaluates If-Match and If-None-Match for a write. An absent record has the revision 0.
[[nodiscard]] bool write_may_replace(const http::Request& request, std::uint64_t revision);
/// Refuses the headers with the conditions of one record, for a write that would ignore them. A
/// context is refused only if `is_blind`: the write would replace values without any check.
[[nodiscard]] Result<void> check_no_conditions(const http::Request& request, bool is_blind = false);
/// Returns the sort keys that a range delete selects. Refuses a request with an empty bound, or
/// with a header such as If-Match, because its client probably wants to delete less.
[[nodiscard]] Result<wire::SortKeyRange> range_to_delete(const http::Request& request,
                                                         const Parameters& asked);
/// Evaluates If-Match and If-None-Match for a read of a record with one value (RFC 9110, 13.2).
/// Returns 200, 304 or 412. A record without a revision has no ETag, so only `*` matches it.
[[nodiscard]] int status_of_read(const http::Request& request,
                                 std::optional<std::uint64_t> revision);
/// Returns an encoded merging::Change.
[[nodiscard]] Result<Bytes> parse_change(BytesView body, bool has_context);
/// Each request of a batch is either good, or has an error of its own.
using BatchRequests = std::vector<Result<RecordRequest>>;
/// Fails only if the body is no list of requests, or is too large.
[[nodiscard]] Result<BatchRequests> parse_batch(BytesView body);

struct Transaction {
  /// Like wire::Step, but it owns its bytes.
  struct Step {
    Bytes key = {};
    Bytes sort_key = {};
    Bytes expected = {};
    Bytes value = {};
    wire::Step numbers = {};  ///< the fields that are no bytes

    [[nodiscard]] bool writes() const { return numbers.action != wire::Action::read; }
  };

  std::vector<Step> steps = {};
  std::optional<std::uint64_t> after_revision = {};
  std::chrono::milliseconds wait = {};

  /// Returns true if the steps fit into one wire::Batch.
  [[nodiscard]] bool is_batch() const;
};
[[nodiscard]] Result<Transaction> parse_transaction(BytesView body);

struct CursorBody {
  std::optional<Bytes> cursor = {};
  std::optional<std::uint64_t> revision = {};
};
[[nodiscard]] Result<CursorBody> parse_cursor_body(BytesView body, bool may_have_revision);

}  // namespace coterie::rest
