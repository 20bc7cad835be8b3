#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/limits.h"
#include "base/wire/messages.h"
#include "client/results.h"
#include "client/session.h"

namespace coterie::client {

/// The number of owners that must answer: 1 to N, Quorum::quorum or Quorum::all. Quorum::local is a
/// majority in the client's site, and Quorum::each a majority in every site. 0 means the bucket's
/// own setting. In options, write `{.r = {2}}`.
using Quorum = wire::Quorum;
using Durability = wire::Durability;
/// Says whether fallbacks may take the place of owners that cannot be reached. `yes` works only if
/// the bucket allows it.
using Sloppy = wire::Sloppy;
/// `unchanged` requires that the record has a value, and that nobody has written it since the read
/// that gave the write's context. `absent` requires that it has no value.
using Precheck = wire::Precheck;
/// What a scan returns: `records`, `keys` (records with empty values) or only their `count`.
using RangeShape = wire::RangeShape;

/// Settings for retries. The client retries a request only if it is safe to do so.
struct RetryOptions {
  /// The maximum number of attempts per call, including the first. Attempts that meet a bucket's
  /// rate limit do not count.
  std::uint32_t attempts = 6;
  /// The backoff between attempts starts at `backoff_least` and doubles with each attempt, up to
  /// `backoff_most`. The actual delay is a random 50% to 100% of the backoff, or longer if the
  /// server asks for a longer one.
  std::chrono::milliseconds backoff_least{10};
  std::chrono::milliseconds backoff_most{1000};
  /// Limits how much load retries add to a cluster in trouble. Each call adds `budget_ratio` to a
  /// budget, which holds at most `budget_burst`. Each retry takes 1 from the budget. If less than 1
  /// is left, the client does not retry.
  double budget_ratio = 0.1;
  double budget_burst = 100;
  /// If a read has no answer after this long, the client asks another owner. With several sites, a
  /// linearizable call waits five times as long, but at most half of its deadline.
  std::chrono::milliseconds read_attempt{400};
};

/// The paths of PEM files for TLS.
struct TlsOptions {
  /// The certificate of the authority that signed the nodes' certificates. If empty, the client
  /// does not use TLS.
  std::string authority{};
  /// A user's certificate and its private key, to log in without a password.
  std::string certificate{};
  std::string key{};
};

/// The client logs in with this name and password, unless the name is empty.
struct Account {
  std::string user{};
  std::string password{};
};

/// Settings of a client.
struct Options {
  /// The client addresses ("host:port") of some of the cluster's nodes. Only one of them needs to
  /// be reachable.
  std::vector<std::string> seeds = {"127.0.0.1:7400"};
  /// The timeout for a call, including all its retries. Individual calls can override it in their
  /// options.
  std::chrono::milliseconds deadline = limits::request_deadline_default;
  /// The maximum number of calls in flight. Further calls are queued in the client.
  ///
  /// The queue is limited, too: new calls fail with `overloaded` if the pending calls exceed
  /// limits::client_calls or limits::client_bytes.
  std::size_t in_flight = 1024;
  RetryOptions retry{};
  /// How often the client asks for the ring and the state of the nodes.
  std::chrono::milliseconds ring_refresh{1000};
  /// If true, the client has a thread of its own: any thread may call it, and callbacks run on the
  /// client's thread. If false, the client works only while your thread is in Client::poll() or a
  /// blocking call.
  bool background_thread = false;
  TlsOptions tls{};
  Account account{};
  /// The site of the client. The client sends its reads and writes only to nodes in this site. In a
  /// cluster with several sites, a local quorum needs this setting.
  std::string site{};
  /// If true, the client turns to another site when its own cannot serve a request. A local quorum
  /// is then one of that site, and the result names the site.
  bool may_leave_site = false;
  /// If the seeds come from a list of a node, give the ids of that list here, in hexadecimal. The
  /// client then sends its password only to a seed that names one of them.
  std::vector<std::string> seed_ids{};
  /// If true, the client sends its password only to loopback addresses.
  bool keeps_password_local = false;
};

/// Merges the concurrent values of a key into one. Returns nullopt to delete the key. The result
/// must not depend on the order of the siblings.
using Resolver = std::function<std::optional<Bytes>(std::span<const Sibling>)>;

/// A resolver that keeps the value with the latest timestamp and drops the others. Use it for
/// values that need no merging, such as a cache or a last known position.
[[nodiscard]] std::optional<Bytes> keep_newest(std::span<const Sibling> siblings);

struct GetOptions {
  std::optional<std::chrono::milliseconds> deadline{};
  Quorum r{};
  Sloppy sloppy = Sloppy::bucket_default;
  /// Merges the values if the key has several. The client writes the result back, and returns it as
  /// if it had been read. The result expires when the last of the values would have. The resolver
  /// is never called for a merging bucket, whose keys have one value.
  Resolver resolver{};
  /// The context of an earlier read or write of this key. The result is not older, whatever `r` is.
  /// If too few owners can be reached to be sure of that, the call fails with `unavailable`.
  Context at_least{};
  /// Makes the call a part of this session. Linearizable buckets need none, and ignore it.
  Session session{};
};

struct PutOptions {
  std::optional<std::chrono::milliseconds> deadline{};
  Quorum w{};
  Durability durability = Durability::bucket_default;
  Sloppy sloppy = Sloppy::bucket_default;
  /// How long the value lives. Zero means the bucket's default.
  std::chrono::milliseconds time_to_live{0};
  /// Set this on all writes that you repeat yourself after `unknown_outcome`. If such a write ends
  /// in doubt, this client's next such write of the key waits about two seconds before its deadline
  /// begins.
  /// - If it has the same value, context and expiry, both together take effect at most once. If the
  ///   nodes cannot ensure that, the first or the second fails with the reason `not_repeatable`.
  /// - Any other write, and any write after that failure, takes the place of the first, which can
  ///   then never come back.
  ///
  /// See also Client::can_repeat_in_doubt() and can_replace_in_doubt(). A ValueChange with this
  /// option is refused if it writes a counter, a member or a field, or has a condition.
  bool replaces_in_doubt = false;
  /// The quorum of the read that begins a write to a merging bucket, or a write with a precheck.
  /// Without it, the read has the bucket's R. In a merging bucket, it then follows `w` if that is
  /// `local` or below the bucket's W.
  Quorum r{};
  Session session{};  ///< as in GetOptions
  /// The node first reads the record from `r` owners. If the record fails this check, the call ends
  /// with `condition_failed`. Two writes at the same time may both pass, unless the bucket is
  /// linearizable. Not allowed in a merging bucket, or together with `replaces_in_doubt`.
  Precheck precheck = Precheck::none;
};

struct ScanOptions {
  std::optional<std::chrono::milliseconds> deadline{};
  Quorum r{};
  /// The maximum number of records per page, up to limits::scan_page_records. 0 means as many as
  /// fit.
  std::uint32_t page_records = 0;
  /// If true, the scan begins with the highest sort key. It needs a partition key. All pages of a
  /// scan must have the same direction.
  bool descending = false;
  RangeShape shape = RangeShape::records;
  Session session{};  ///< as in GetOptions
};

struct FindOptions {
  std::optional<std::chrono::milliseconds> deadline{};
  Quorum r{};
  /// The maximum number of records per page, up to limits::scan_page_records. 0 means as many as
  /// fit.
  std::uint32_t page_records = 0;
  RangeShape shape = RangeShape::records;
  Session session{};  ///< as in GetOptions
};

/// The options of Client::remove_range(). A linearizable bucket uses only `deadline` and `raw`.
struct RemoveRangeOptions {
  std::optional<std::chrono::milliseconds> deadline{};
  Quorum r{};  ///< for the reads that find the records
  Quorum w{};
  Durability durability = Durability::bucket_default;
  Sloppy sloppy = Sloppy::bucket_default;
  /// Allows the call in a linearizable bucket that holds Redis keys. The call deletes stored
  /// records, which can damage these keys.
  bool raw = false;
  Session session{};  ///< as in GetOptions
};

}  // namespace coterie::client
