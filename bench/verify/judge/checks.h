#pragma once

#include <map>
#include <vector>

#include "bench/verify/judge/findings.h"
#include "bench/verify/judge/history.h"

/// The checks of the workloads. Most take the operations of one key.
namespace coterie::bench::verify {

/// For siblings and the members of sets: a read reflects each write that was acknowledged before
/// it.
void check_siblings(Operations operations, Findings& findings);

/// Returns the age of each stale read: how long before its start the first write that it misses was
/// acknowledged. A stale read is a violation if it has ended before `promised_until`.
[[nodiscard]] std::vector<Micros> check_staleness(Operations operations, Micros promised_until,
                                                  Findings& findings);

using QueriesByTag = std::map<Value, std::vector<const Operation*>>;
/// Each result matches its query. A query finds a matching record once, unless the record changes
/// meanwhile.
void check_queries(Operations operations, const QueriesByTag& queries, Findings& findings);

/// A range or a query returns only keys of its group, and a range returns each at most once.
void check_listing(const Operation& listing, Findings& findings);

/// A session sees its own writes, and never reads backwards. Reads that end after `promised_until`
/// may do so.
void check_sessions(Operations operations, bool is_last_write_wins, Micros promised_until,
                    Findings& findings);

/// One request has one effect, and a delete of any form is a write. A read must reflect the writes
/// whose quorums overlap with its own.
void check_deletes(Operations operations, const Part& part, const std::vector<Fault>& faults,
                   Findings& findings);

/// Each acknowledged addition counts once, and each addition in doubt at most once.
void check_counter(Operations operations, Findings& findings);

/// Each snapshot shows whole transfers, and all snapshots agree on their order.
void check_bank(Operations operations, Findings& findings);

/// The reads, writes and swaps have one order that respects real time.
void check_linearizable(Operations operations, Findings& findings);

}  // namespace coterie::bench::verify
