#include "storage/records/versions.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <tuple>

#include "base/check.h"
#include "base/limits.h"
#include "base/planted.h"
#include "storage/records/attempt_traces.h"

namespace coterie {
namespace {

/// Tests whether a record holds a dot. Call has() with ascending dots. All calls together then take
/// linear time.
class HeldDots {
 public:
  explicit HeldDots(const Record& record)
      : at_(record.siblings.begin()), end_(record.siblings.end()) {}

  bool has(const Dot& dot) {
    while (at_ != end_ && at_->dot < dot) ++at_;
    return at_ != end_ && at_->dot == dot;
  }

 private:
  const Sibling* at_;
  const Sibling* end_;
};

/// In an lww bucket the sibling with the greatest rank wins.
std::tuple<Timestamp, Dot> rank(const Sibling& sibling) {
  return {sibling.timestamp, sibling.dot};
}

void keep_winner(Record& record) {
  if (record.siblings.size() < 2) return;
  const auto winner = std::ranges::max_element(record.siblings, {}, rank);
  const Sibling only = *winner;
  record.siblings = {only};
}

/// Returns the record without the siblings that `seen` covers. Its context is the union of the
/// record's context and `seen`.
Record without(const Record& record, const VersionVector& seen) {
  Record out{.context = record.context, .optional_fields = record.optional_fields};
  out.context.join(seen);
  out.siblings.reserve(record.siblings.size() + 1);
  std::ranges::copy_if(record.siblings, std::back_inserter(out.siblings),
                       [&](const Sibling& sibling) { return !overwrites(seen, sibling); });
  return out;
}

bool has_overwritten(const Record& record, const Sibling& sibling) {
  if (is_planted("keep covered")) return false;
  return overwrites(record.context, sibling);
}

/// Returns the siblings of both records that neither record has overwritten, sorted by dot.
Record::Siblings surviving(const Record& a, const Record& b) {
  Record::Siblings out;
  out.reserve(a.siblings.size() + b.siblings.size());
  auto left = a.siblings.begin();
  auto right = b.siblings.begin();
  while (left != a.siblings.end() || right != b.siblings.end()) {
    if (right == b.siblings.end() || (left != a.siblings.end() && left->dot < right->dot)) {
      if (!has_overwritten(b, *left)) out.push_back(*left);
      ++left;
    } else if (left == a.siblings.end() || right->dot < left->dot) {
      if (!has_overwritten(a, *right)) out.push_back(*right);
      ++right;
    } else {
      // One copy may have dropped the bytes of the value, because it has expired by its clock.
      out.push_back(left->is_delete && !right->is_delete ? *right : *left);
      ++left;
      ++right;
    }
  }
  return out;
}

/// Returns true if `merged`, the result of merging `mine` and `other`, has lost nothing from
/// `mine`. Its context must cover the context of `mine`. A sibling of `mine` may be missing only if
/// `other` has overwritten it, or if another sibling won in an lww bucket.
bool keeps(const Record& merged, const Record& mine, const Record& other, Resolver resolver) {
  HeldDots of_other(other);
  HeldDots of_merged(merged);
  const auto is_right = [&](const Sibling& sibling) {
    const bool is_overwritten = !of_other.has(sibling.dot) && overwrites(other.context, sibling);
    if (of_merged.has(sibling.dot)) return !is_overwritten;
    return is_overwritten || (resolver == Resolver::lww && merged.siblings.size() == 1 &&
                              rank(merged.siblings.front()) > rank(sibling));
  };
  return merged.context.covers(mine.context) && std::ranges::all_of(mine.siblings, is_right);
}

Result<void> admits_context(const Record& record, const VersionVector& seen, const Dot& dot) {
  if (record.context.covers(dot) || seen.covers(dot)) return std::unexpected(invented_context());
  const auto most = limits::context_actors_put;
  if (record.context.size() + seen.size() < most) return {};
  VersionVector joined = record.context;
  joined.join(seen);
  joined.add(dot);
  if (joined.size() > most && joined.size() > record.context.size()) {
    return fail(ErrorCode::too_large,
                "too many writers have changed this key; its context cannot name more than " +
                    std::to_string(most) + " of them");
  }
  return {};
}

}  // namespace

Error invented_context() {
  return {.code = ErrorCode::invalid_argument,
          .message =
              "the context contains a write that was never made; read the key again and use its "
              "context"};
}

Dot dot_of_attempt(RequestId attempt) {
  // Clients may use small ids, and a restore uses small actors. The constant keeps them apart.
  return {.actor = ActorId{attempt.high ^ 0x9e3779b97f4a7c15U}, .sequence = attempt.low};
}

bool overwrites(const VersionVector& context, const Sibling& sibling) {
  return context.covers(sibling.dot) ||
         (sibling.request.low != 0 && context.covers(dot_of_attempt(sibling.request)));
}

Record put(const Record& record, const VersionVector& seen, const Sibling& write,
           Resolver resolver) {
  Record out = without(record, seen);
  out.context.add(write.dot);
  out.siblings.insert(std::ranges::lower_bound(out.siblings, write.dot, {}, &Sibling::dot), write);
  if (resolver == Resolver::lww) keep_winner(out);
  return out;
}

Result<void> admits_put(const Record& record, const VersionVector& seen, const Sibling& write,
                        Resolver resolver) {
  if (Result<void> admits = admits_context(record, seen, write.dot); !admits) return admits;
  if (resolver == Resolver::lww) {
    if (!record.siblings.empty() && write.timestamp <= greatest_timestamp(record)) {
      return fail(
          ErrorCode::internal,
          "the timestamp of the write is not greater than that of the value that it replaces");
    }
    return {};
  }
  std::size_t count = 1;
  std::size_t bytes = write.value.size();
  std::size_t bytes_before = 0;
  for (const Sibling& sibling : record.siblings) {
    bytes_before += sibling.value.size();
    if (overwrites(seen, sibling)) continue;
    ++count;
    bytes += sibling.value.size();
  }
  if (count > limits::siblings_most && count > record.siblings.size()) {
    return fail(ErrorCode::too_many_siblings, "the key has " +
                                                  std::to_string(record.siblings.size()) +
                                                  " concurrent values; read it, resolve them, and "
                                                  "put the result with the context of that read");
  }
  if (count > 1 && bytes > limits::record_bytes && bytes > bytes_before) {
    return fail(
        ErrorCode::too_large,
        "the key's concurrent values would exceed " + std::to_string(limits::record_bytes) +
            " bytes; read it, resolve them, and put the result with the context of that read");
  }
  return {};
}

Record remove(const Record& record, const VersionVector& seen, const Dot& dot) {
  Record out = without(record, seen);
  out.context.add(dot);
  return out;
}

Result<void> admits_remove(const Record& record, const VersionVector& seen, const Dot& dot) {
  return admits_context(record, seen, dot);
}

Result<void> admits_sync(const Record& a, const Record& b) {
  if (a.context.size() + b.context.size() <= limits::context_actors) return {};
  VersionVector joined = a.context;
  joined.join(b.context);
  if (joined.size() <= limits::context_actors) return {};
  return fail(ErrorCode::too_large, "the merged context of the record would name more than " +
                                        std::to_string(limits::context_actors) + " of them");
}

Record sync(const Record& a, const Record& b, Resolver resolver) {
  Record out{.context = a.context, .siblings = surviving(a, b)};
  out.context.join(b.context);
  std::ranges::set_union(a.optional_fields, b.optional_fields,
                         std::back_inserter(out.optional_fields));
  if (resolver == Resolver::lww) keep_winner(out);
  // The tests must find the planted bug without this check.
  if (!is_planted("keep covered")) {
    check(keeps(out, a, b, resolver) && keeps(out, b, a, resolver),
          "a merge keeps what neither record knows to be overwritten, and no more");
  }
  return out;
}

bool descends(const Record& a, const Record& b) {
  HeldDots of_b(b);
  return a.context.covers(b.context) &&
         std::ranges::all_of(a.siblings,
                             [&](const Sibling& sibling) {
                               return of_b.has(sibling.dot) || !overwrites(b.context, sibling);
                             }) &&
         std::ranges::includes(a.optional_fields, b.optional_fields);
}

Record trimmed(const Record& record) {
  Record out{.siblings = record.siblings, .optional_fields = record.optional_fields};
  for (const auto& [actor, sequence] : record.context.entries()) {
    const bool is_live = std::ranges::binary_search(
        record.siblings, actor, {}, [](const Sibling& sibling) { return sibling.dot.actor; });
    if (is_live) out.context.add(Dot{.actor = actor, .sequence = sequence});
  }
  return out;
}

Timestamp greatest_timestamp(const Record& record) {
  Timestamp greatest;
  for (const Sibling& sibling : record.siblings) greatest = std::max(greatest, sibling.timestamp);
  return greatest;
}

ClientContext context_after(const Record& after, const ClientContext& before, const Dot& dot,
                            Timestamp timestamp, Resolver resolver) {
  const bool hides_unseen = std::ranges::any_of(after.siblings, [&](const Sibling& sibling) {
    if (resolver != Resolver::merge) return sibling.dot != dot;
    // Such a write makes several siblings. Cancels and seals have no timestamp, and show nothing.
    if (sibling.is_delete && sibling.timestamp == Timestamp{}) return false;
    return sibling.dot.actor != dot.actor || sibling.timestamp != timestamp;
  });
  return {.seen = hides_unseen ? before.seen : seen_by_reader(after),
          .greatest = std::max(before.greatest, timestamp)};
}

}  // namespace coterie
