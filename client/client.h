#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>
#include <version>

#if !defined(__cpp_lib_expected) || !defined(__cpp_lib_move_only_function)
#error "Coterie's client needs C++23: compile with -std=c++23, and g++ 12, clang 19 or later"
#endif

#include "base/error.h"
#include "client/callback.h"
#include "client/changes.h"
#include "client/options.h"
#include "client/query.h"
#include "client/requests.h"
#include "client/results.h"
#include "client/values.h"

namespace coterie::client {

/// A client for one cluster. It fetches the ring, sends each request to a shard that owns the key,
/// and keeps a connection to each shard that it talks to. No function throws.
///
/// With Options::background_thread, all functions are thread-safe. Without that option, only one
/// thread at a time may use the client, and requests make progress only inside poll() and the
/// blocking calls.
///
/// Callbacks must not make blocking calls; such calls fail with `refused`.
class Client final {
 public:
  /// Connects to the cluster and fetches the ring. Returns `invalid_argument` if an option is
  /// wrong, and `unavailable` if no seed node is reachable or knows the ring yet. The error message
  /// says why each seed failed.
  [[nodiscard]] static Result<Client> connect(const Options& options);
  Client(Client&& other) noexcept;
  Client& operator=(Client&& other) noexcept;
  /// Fails all calls in progress with `closed`, then closes the connections. The callbacks run
  /// before the destructor returns. If a callback starts another call, that call fails at once.
  ///
  /// A client that has changed keys of linearizable buckets first tells their owners that they may
  /// forget it. It waits at most limits::client_goodbye_time for that.
  ~Client();

  // Blocking calls. docs/guides/sdk.md lists their errors. After a failed write, in_doubt() tells
  // whether the write may have been executed.

  /// Reads the values of a key. If the key has no value, the result is empty; this is not an error.
  /// Most keys have one value, which GetResult::one_value() returns.
  [[nodiscard]] Result<GetResult> get(const Key& key, const GetOptions& options = {});
  /// Writes a value. It replaces the values that `context` covers; take the context from a get of
  /// the same key.
  [[nodiscard]] Result<PutResult> put(const Key& key, Bytes value, const Context& context,
                                      const PutOptions& options = {});
  /// Writes a value without replacing anything. If the key already has a value, the two values
  /// become siblings.
  [[nodiscard]] Result<PutResult> put_blind(const Key& key, Bytes value,
                                            const PutOptions& options = {});
  /// Deletes the values that `context` covers.
  [[nodiscard]] Result<PutResult> remove(const Key& key, const Context& context,
                                         const PutOptions& options = {});
  [[nodiscard]] Result<PutResult> write(Write write, const PutOptions& options = {});
  /// Reads many keys concurrently, and returns the results in the same order. Each read succeeds or
  /// fails independently, and gets the full timeout.
  [[nodiscard]] std::vector<Result<GetResult>> get_many(std::span<const Key> keys,
                                                        const GetOptions& options = {});
  /// Runs many writes concurrently, and returns their results in the same order. Each write
  /// succeeds or fails independently, and gets the full timeout.
  [[nodiscard]] std::vector<Result<PutResult>> write_many(std::vector<Write> writes,
                                                          const PutOptions& options = {});
  /// Reads the next page of a range. Begin with an empty cursor. Each page is merged from the
  /// answers of R owners. The pages are read at different times, so together they are not a
  /// snapshot.
  ///
  /// In a linearizable bucket, a scan without a partition key may return records without a value.
  /// Each stands for a partition key that is large or is being changed. Scan that key separately.
  ///
  /// A descending scan, or one for keys or a count, fails with `unsupported_version` if the owners
  /// run an older release.
  [[nodiscard]] Result<ScanPage> scan(const Range& range, const Cursor& cursor = {},
                                      const ScanOptions& options = {});
  /// Deletes the records of a partition key, or a range of them. A node deletes the values that it
  /// reads, so concurrent writes survive. The node works for about a second, and the result says
  /// where it stopped. In a linearizable bucket, the node deletes the whole range at once, or
  /// nothing. If that bucket holds Redis keys, the call needs RemoveRangeOptions::raw.
  ///
  /// Errors: `invalid_argument` without a partition key; `unsupported_version` if the owners run an
  /// older release. `unknown_outcome` is returned only at the deadline. No node starts the delete
  /// after the deadline, so you may repeat the call.
  [[nodiscard]] Result<RemovedRange> remove_range(const Range& range,
                                                  const RemoveRangeOptions& options = {});
  /// Reads the next page of the records that match a query, in the order of the index. Begin with
  /// an empty cursor, and pass the same query for each page. A page may be short or empty although
  /// more pages follow. The contexts of the records work with put() and remove().
  ///
  /// Errors: `invalid_argument` if the query or the cursor does not fit the index; `unavailable`
  /// while the index is being built; `unsupported_version` if the nodes run an older release.
  [[nodiscard]] Result<ScanPage> find(const Query& query, const Cursor& cursor = {},
                                      const FindOptions& options = {});

  /// Reads and changes records of one partition key in a linearizable bucket. Either all steps are
  /// applied or none. If a condition does not hold, the call does not fail: Applied::is_applied is
  /// false in its result.
  [[nodiscard]] Result<Applied> apply(const Batch& batch, const ApplyOptions& options = {});
  /// Like apply(), for records with different partition keys. A transaction that only reads sees
  /// all of them as of one moment.
  [[nodiscard]] Result<Applied> transact(const Transaction& transaction,
                                         const ApplyOptions& options = {});

  /// Changes a key of a merging bucket; PutResult::outcomes has the results. The change is executed
  /// at most once. After `wrong_type`, `overflow` or `too_large`, nothing has changed.
  /// PutOptions::time_to_live gives the key a new expiry.
  [[nodiscard]] Result<PutResult> change(const Key& key, const ValueChange& change,
                                         const PutOptions& options = {});
  // Short forms of change(). The additions return the new count. The calls for members and fields
  // return how many were new, or were removed.
  [[nodiscard]] Result<std::int64_t> add(const Key& key, std::int64_t amount,
                                         const PutOptions& options = {});
  [[nodiscard]] Result<std::int64_t> add_members(const Key& key, const SetMembers& members,
                                                 const PutOptions& options = {});
  [[nodiscard]] Result<std::int64_t> remove_members(const Key& key, const SetMembers& members,
                                                    const PutOptions& options = {});
  [[nodiscard]] Result<std::int64_t> set_fields(const Key& key, const std::map<Bytes, Bytes>& texts,
                                                const PutOptions& options = {});
  [[nodiscard]] Result<std::int64_t> add_to_field(const Key& key, BytesView name,
                                                  std::int64_t amount,
                                                  const PutOptions& options = {});
  [[nodiscard]] Result<std::int64_t> remove_fields(const Key& key, const std::set<Bytes>& names,
                                                   const PutOptions& options = {});
  /// Lets a key of a merging bucket expire after `time`. Errors: `not_found` if it has no value.
  [[nodiscard]] Result<void> expire(const Key& key, std::chrono::milliseconds time,
                                    const PutOptions& options = {});
  // Short forms of get() with count_of(), members_of() or fields_of().
  [[nodiscard]] Result<std::int64_t> get_count(const Key& key, const GetOptions& options = {});
  [[nodiscard]] Result<SetMembers> get_members(const Key& key, const GetOptions& options = {});
  [[nodiscard]] Result<MapFields> get_fields(const Key& key, const GetOptions& options = {});

  // Asynchronous versions of the blocking calls above. They return immediately and pass the result
  // to the callback `done` later.

  void get(Key key, GetOptions options, Callback<GetResult> done);
  void write(Write write, PutOptions options, Callback<PutResult> done);
  void change(Key key, const ValueChange& change, PutOptions options, Callback<PutResult> done);
  void get_many(std::vector<Key> keys, GetOptions options,
                std::move_only_function<void(std::vector<Result<GetResult>>)> done);
  void write_many(std::vector<Write> writes, PutOptions options,
                  std::move_only_function<void(std::vector<Result<PutResult>>)> done);
  void scan(Range range, Cursor cursor, ScanOptions options, Callback<ScanPage> done);
  void remove_range(Range range, RemoveRangeOptions options, Callback<RemovedRange> done);
  void find(Query query, Cursor cursor, FindOptions options, Callback<ScanPage> done);
  void apply(Batch batch, ApplyOptions options, Callback<Applied> done);
  void transact(Transaction transaction, ApplyOptions options, Callback<Applied> done);

  /// Waits for events and handles them, for at most the given time. Callbacks run during this call.
  /// Does nothing if the client has a background thread, or if a callback calls it.
  void poll(std::chrono::nanoseconds at_most);
  /// Blocks until no calls are in flight. If the client has no background thread, this function
  /// calls poll() while it waits.
  void run_until_idle();

  /// Returns the number of calls in progress.
  [[nodiscard]] std::size_t pending() const;
  [[nodiscard]] Counters counters() const;
  /// Returns the number of partitions in the client's current view of the ring.
  [[nodiscard]] std::uint32_t partitions() const;
  /// Returns false while a node of an older release ignores PutOptions::replaces_in_doubt.
  [[nodiscard]] bool can_replace_in_doubt() const;
  /// Returns false while a node of an older release would execute a repeated write a second time.
  [[nodiscard]] bool can_repeat_in_doubt() const;
  /// Returns the names of the buckets that this client knows now.
  [[nodiscard]] std::vector<std::string> buckets() const;
  /// Returns true if the client knows this bucket, and it has the resolver `merge`.
  [[nodiscard]] bool is_merging(const std::string& bucket) const;
  /// Returns true if the client knows the bucket, and it is linearizable.
  [[nodiscard]] bool is_linearizable(const std::string& bucket) const;
  /// Returns true if the client knows the bucket, and it has the resolver `lww`.
  [[nodiscard]] bool is_lww(const std::string& bucket) const;
  /// A node that serves Redis clients, with the addresses that it advertises.
  struct RedisNode {
    std::string id;  ///< in hexadecimal digits
    std::string redis_address;
    std::string client_host;
  };
  /// Returns the nodes that serve Redis clients. Living nodes come first.
  [[nodiscard]] std::vector<RedisNode> redis_nodes() const;
  /// Returns the name and the database number of each bucket that is a Redis database.
  [[nodiscard]] std::vector<std::pair<std::string, std::uint32_t>> redis_databases() const;

 private:
  friend struct BackupRequest;
  friend struct CoreAccess;
  class Impl;
  explicit Client(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace coterie::client
