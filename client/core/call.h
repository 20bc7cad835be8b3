#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/env/timers.h"
#include "base/ids.h"
#include "base/instant.h"
#include "base/small_vector.h"
#include "base/wire/write_names.h"
#include "base/wire/write_window.h"
#include "client/callback.h"
#include "client/changes.h"
#include "client/core/backup_request.h"
#include "client/core/connections/links.h"
#include "client/core/session_use.h"
#include "client/query.h"
#include "client/requests.h"

namespace coterie::client {

struct GetCall {
  Key key;
  GetOptions options;
  Callback<GetResult> done;
};

/// How a write with PutOptions::replaces_in_doubt relates to the writes before it.
struct NamedWrite {
  WriteNames::Taken taken;
  bool has_one_effect = false;  ///< true if the nodes can keep a repetition from running twice
  bool is_retry = false;        ///< true if it has the id of a write in doubt that had no name
};

struct WriteCall {
  Write write;
  RequestId id;
  PutOptions options;
  Callback<PutResult> done;
  NamedWrite named = {};
};

struct ApplyCall {
  Batch batch;
  ApplyOptions options;
  Callback<Applied> done;
  /// If true, the batch has no steps. The call tells the register that this client has ended.
  bool is_goodbye = false;
  /// In a transaction, the partition key of each step. The batch's own key is then the home.
  std::vector<Bytes> partition_keys = {};
};

/// A request for one page of a scan. All records of a page are in one partition.
struct ScanCall {
  Range range;
  PartitionId partition{};         // the partition to scan, if the range has no partition key
  Bytes cursor{};                  // the scan cursor returned by the node
  std::uint64_t cursor_order = 0;  // ScanPlace::order of the caller's cursor
  std::uint64_t order = 0;         // the same for the bucket that the last attempt has asked
  ScanOptions options;
  Callback<ScanPage> done;
};

struct RemoveRangeCall {
  Range range;
  RemoveRangeOptions options;
  Callback<RemovedRange> done;
};

/// A request for one page of a query.
struct FindCall {
  Query query;
  Cursor cursor;  // the node's cursor, unchanged
  FindOptions options;
  Callback<ScanPage> done;
  /// Any node can coordinate a query. Without a partition key, this random number picks the
  /// partition whose owners are asked. That spreads the load over all nodes and their shards.
  std::uint64_t spread = 0;
};

struct BackupCall {
  BackupRequest request;
  Callback<Bytes> done;
};

/// A read whose frame the caller has encoded. `done` gets the body of the reply.
struct FrameCall {
  std::string bucket;
  PartitionId partition;
  /// If set, only this shard is asked, and only once. It may take until the deadline to answer.
  std::optional<Target> target;
  Bytes frame;
  Callback<Bytes> done;
};

/// A call in progress, from its start to its callback.
struct Call {
  enum class State : std::uint8_t {
    queued,   // waits for the first ring, or until fewer than Options::in_flight calls run
    waiting,  // waits until the connection to its node can take another request
    sent,     // waits for the answer
    pausing,  // waits until the next attempt is due
  };
  using Request = std::variant<GetCall, WriteCall, ScanCall, ApplyCall, BackupCall, FrameCall,
                               RemoveRangeCall, FindCall>;

  CallId id;
  Request request;
  Instant began;
  Instant deadline;
  std::size_t bytes = 0;
  State state = State::queued;
  bool is_started = false;  // true if the call counts towards the limit Options::in_flight
  /// True if the client does not accept the call, because the request is invalid or too many calls
  /// are in progress. The call then fails with last_error in the next turn of the loop.
  bool is_refused = false;
  TimerId timer;
  Instant timer_at;
  std::uint32_t tries = 0;
  std::uint32_t rate_refusals = 0;  // attempts refused by a rate limit; not counted in `tries`
  std::optional<Error> last_error;
  /// The error from the last attempt that was actually sent: either the node's error reply, or the
  /// reason why no reply came.
  std::optional<Error> last_sent_error;
  bool was_last_sent = false;

  // The fields from `sent` to `next_step` describe the current attempt.
  Instant sent;
  TryId current;
  Target target;
  RunId run;
  EpochNumber epoch;
  BucketId bucket_id;
  ConfigurationNumber configuration;  // that of the request's partition in `epoch`
  /// When the current attempt times out, or when the next retry is due.
  Instant next_step;
  /// The nodes used by earlier attempts. A retry prefers other nodes.
  SmallVector<NodeId, 3> asked;

  /// True if an earlier attempt of this write may have been executed.
  bool is_in_doubt = false;
  /// The number that this client gave to a change of a register (see ChangeNumbers), or 0 for other
  /// calls. Every owner recognises a repeated change by this number, so a retry may go to any
  /// owner.
  std::uint64_t change = 0;
  Instant first_sent;  // when the first attempt was sent; set only for a change of a register
  /// The last attempt of such a change that was not marked as a retry (ChangeName::age_ms).
  TryId first_try;
  WriteWindow window;
  SessionUse session;

  [[nodiscard]] bool removes_range() const {
    return std::holds_alternative<RemoveRangeCall>(request);
  }
  [[nodiscard]] bool is_query() const { return std::holds_alternative<FindCall>(request); }
  [[nodiscard]] bool is_write() const {
    if (const auto* backup = std::get_if<BackupCall>(&request)) return backup->request.is_restore;
    const auto* apply = std::get_if<ApplyCall>(&request);
    return std::holds_alternative<WriteCall>(request) || removes_range() ||
           (apply != nullptr && (apply->is_goodbye || !only_reads(apply->batch)));
  }
  /// Returns true if retries of this call may have to go to one particular node. This holds for
  /// writes without a change number, as in buckets that are not linearizable. Once a node may have
  /// executed such a write, only that node can recognise a retry.
  [[nodiscard]] bool is_bound() const { return is_write() && change == 0; }
  [[nodiscard]] bool has_precheck() const {
    const auto* write = std::get_if<WriteCall>(&request);
    return write != nullptr && write->options.precheck != Precheck::none;
  }
  [[nodiscard]] std::optional<Target> only_target() const {
    const auto* frame = std::get_if<FrameCall>(&request);
    return frame == nullptr ? std::nullopt : frame->target;
  }
  /// Returns true if the time that the call takes says nothing about the load of its node.
  [[nodiscard]] bool has_own_pace() const {
    if (is_query()) return true;
    const auto* frame = std::get_if<FrameCall>(&request);
    if (frame == nullptr) return std::holds_alternative<ScanCall>(request) || removes_range();
    const wire::Kind kind = wire::decode_header(frame->frame)->kind;
    return kind == wire::Kind::scan || kind == wire::Kind::notes ||
           kind == wire::Kind::snapshot_step || kind == wire::Kind::snapshot_read ||
           kind == wire::Kind::restore_batch;
  }
  /// Returns true for a read that waits for a change. The node answers it when the partition key
  /// has changed, or shortly before the deadline.
  [[nodiscard]] bool is_watch() const {
    const auto* apply = std::get_if<ApplyCall>(&request);
    return apply != nullptr && apply->batch.after_revision;
  }
};

/// Joins lambdas into one function for std::visit(), with a lambda for each kind of request.
template <class... F>
struct Visitor : F... {
  using F::operator()...;
};
template <class... F>
Visitor(F...) -> Visitor<F...>;

[[nodiscard]] bool is_goodbye(const Call::Request& request);
/// Returns the name of the bucket that a request is for.
[[nodiscard]] const std::string& bucket_of(const Call::Request& request);
/// Returns the partition that a request is for.
[[nodiscard]] PartitionId partition_of(const Call::Request& request, const Epoch& epoch,
                                       BucketId bucket);
/// Notes under which ring a try is sent, for keeps_coordinator().
void note_ring(Call& call, const Epoch& epoch, BucketId bucket);
/// Returns true if the node that got the last try has coordinated the call's partition ever since,
/// as far as the client knows. Otherwise it might forward a retry to a node that has not seen it.
[[nodiscard]] bool keeps_coordinator(const Call& call, const Epoch& epoch);
/// Returns true if the target of the call owns its partition, and so is not a fallback.
[[nodiscard]] bool asks_owner(const Call& call, const Epoch& epoch);
/// Returns how much memory a request takes while it is in progress.
[[nodiscard]] std::size_t bytes_of(const Call::Request& request);
/// Calls the request's callback with the error.
void fail_with(Call::Request request, Error error);

/// Replaces the siblings of `read` by what the resolver makes of them, and returns the write that
/// stores this. The result expires when the last sibling would have.
[[nodiscard]] Write resolve_siblings(Key key, GetResult& read, const Resolver& resolver);

/// The position at which a scan continues. A client's Cursor encodes it as: u8 version, u32
/// partition, since version 2 the order as u64, and the server's cursor.
struct ScanPlace {
  PartitionId partition;
  Bytes cursor;
  /// Identifies the order of the bucket's partition keys, which a restore changes. It is 0 in the
  /// scan of one partition key, and in cursors of version 1.
  std::uint64_t order = 0;
};
[[nodiscard]] Cursor encode_place(const ScanPlace& place);
/// Makes a scan begin at the cursor, which may be empty. Error: `invalid_argument` if the cursor is
/// not one that such a scan returned.
[[nodiscard]] Result<void> continue_at(ScanCall& scan, const Cursor& cursor);

/// Returns the call for a transaction. If it has one partition key, the call is a plain batch.
[[nodiscard]] ApplyCall transaction_call(Transaction transaction, const ApplyOptions& options,
                                         Callback<Applied> done);

}  // namespace coterie::client
