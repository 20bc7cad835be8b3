#include "node/ports/redis/commands/ranges.h"

#include <algorithm>
#include <cmath>
#include <limits>
#include <utility>

#include "base/text/text.h"
#include "node/ports/redis/commands/sorted_set.h"
#include "node/ports/redis/formats/numbers.h"

namespace coterie::redis {
namespace {

/// One end of a range. The kind of range (RangeBy) determines which fields are used.
struct RangeBound {
  std::int64_t rank = 0;
  double score = 0;
  BytesView word;  // "-", "+", or a member name prefixed with "(" or "["
  bool is_open = false;
};

RangeBound read_range_bound(Invocation& call, std::size_t index, RangeBy by) {
  const BytesView word = call.words[index];
  RangeBound bound{.word = word, .is_open = word.starts_with('(')};
  if (by == RangeBy::rank) {
    bound.rank = call.integer(index);
  } else if (by == RangeBy::score) {
    const auto score = read_lax_number(word.substr(bound.is_open ? 1 : 0));
    if (!score) call.fail("ERR min or max is not a float");
    bound.score = score.value_or(0);
  } else if (!bound.is_open && !word.starts_with('[') && word != "-" && word != "+") {
    call.fail("ERR min or max not valid string range item");
  }
  return bound;
}

/// Counts the members whose score is below the bound's. `with_equal` also counts equal scores.
std::size_t count_below(const SortedSet& set, const RangeBound& bound, bool with_equal) {
  constexpr double infinity = std::numeric_limits<double>::infinity();
  if (with_equal && bound.score == infinity) return set.size();
  return set.rank({.score = with_equal ? std::nextafter(bound.score, infinity) : bound.score});
}

/// Returns true if `name` is below the bound, or at it and `with_equal` is set.
bool is_below(BytesView name, const RangeBound& bound, bool with_equal) {
  if (bound.word == "-" || bound.word == "+") return bound.word == "+";
  return with_equal ? name <= bound.word.substr(1) : name < bound.word.substr(1);
}

/// Returns the first rank for which `holds` is false, by a binary search.
std::size_t first_without(std::size_t size, const auto& holds) {
  std::size_t low = 0;
  for (std::size_t high = size; low < high;) {
    const std::size_t middle = low + (high - low) / 2;
    holds(middle) ? low = middle + 1 : high = middle;
  }
  return low;
}

/// Redis walks through sorted sets up to this size, and searches in larger ones. The result differs
/// only if the names do not rise with the scores.
constexpr std::size_t walked_members = 128;

Slice ranks_of_names(const SortedSet& set, const RangeBound& start, const RangeBound& stop,
                     End from) {
  const auto is_before = [&](std::size_t rank) {
    return is_below(set.at(rank).name, start, start.is_open);
  };
  const auto is_not_after = [&](std::size_t rank) {
    return is_below(set.at(rank).name, stop, !stop.is_open);
  };
  const std::size_t size = set.size();
  if (size == 0 || is_before(size - 1) || !is_not_after(0)) return {};
  std::size_t first = 0;
  std::size_t end = size;
  const double score = set.at(0).score;
  if (score == set.at(size - 1).score) {
    const auto rank_of = [&](const RangeBound& bound, bool with_equal) {
      return set.rank({score, Bytes(bound.word.substr(1)) + Bytes(with_equal ? 1 : 0, '\0')});
    };
    if (start.word != "-") first = rank_of(start, start.is_open);
    if (stop.word != "+") end = rank_of(stop, !stop.is_open);
  } else if (size > walked_members) {
    first = first_without(size, is_before);
    end = first_without(size, is_not_after);
  } else if (from == End::front) {
    while (first < size && is_before(first)) ++first;
    for (end = first; end < size && is_not_after(end);) ++end;
  } else {
    while (end > 0 && !is_not_after(end - 1)) --end;
    for (first = end; first > 0 && !is_before(first - 1);) --first;
  }
  return {.first = first, .count = std::max(end, first) - first};
}

struct OpenedRange {
  SortedSet set;
  Slice ranks;
};

/// Parses the key at `key_index` and the two range bounds that follow it. Returns nullopt if the
/// command has failed.
std::optional<OpenedRange> open_range(Invocation& call, std::size_t key_index, RangeBy by,
                                      End from) {
  RangeBound start = read_range_bound(call, key_index + 1, by);
  RangeBound stop = read_range_bound(call, key_index + 2, by);
  auto set = SortedSet::open(call, call.words[key_index]);
  if (!set) return std::nullopt;
  if (by != RangeBy::rank && from == End::back) std::swap(start, stop);
  Slice ranks;
  if (by == RangeBy::rank) {
    const std::size_t size = set->size();
    ranks = slice_of(start.rank, stop.rank, size);
    if (from == End::back) ranks.first = size - ranks.end();
  } else if (by == RangeBy::name) {
    ranks = ranks_of_names(*set, start, stop, from);
  } else {
    ranks.first = count_below(*set, start, start.is_open);
    ranks.count = std::max(count_below(*set, stop, !stop.is_open), ranks.first) - ranks.first;
  }
  return OpenedRange{.set = std::move(*set), .ranks = ranks};
}

/// The options of ZRANGE. The kind of range (`by`) and its direction (`from`) can each be set only
/// once, either by the command's name or by an option.
struct RangeQuery {
  std::optional<RangeBy> by;
  std::optional<End> from;
  bool stores = false;
  bool with_scores = false;
  std::int64_t offset = 0;
  std::int64_t limit = -1;

  void read_options(Invocation& call) {
    for (std::size_t i = stores ? 5 : 4; i < call.words.size(); ++i) {
      if (!stores && call.is(i, "withscores")) {
        with_scores = true;
      } else if (call.is(i, "limit") && i + 2 < call.words.size()) {
        offset = call.integer(++i);
        limit = call.integer(++i);
      } else if (!from && call.is(i, "rev")) {
        from = End::back;
      } else if (!by && call.is(i, "byscore")) {
        by = RangeBy::score;
      } else if (!by && call.is(i, "bylex")) {
        by = RangeBy::name;
      } else {
        call.fail(syntax_error);
      }
    }
    if (!by) by = RangeBy::rank;
    if (!from) from = End::front;
    if (limit != -1 && by == RangeBy::rank) {
      call.fail(
          "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
    }
    if (with_scores && by == RangeBy::name) {
      call.fail("ERR syntax error, WITHSCORES not supported in combination with BYLEX");
    }
  }

  /// Narrows `ranks` to the offset and count of the LIMIT option.
  [[nodiscard]] Slice limited(Slice ranks) const {
    if (by == RangeBy::rank) return ranks;
    const std::size_t skipped = magnitude(offset);
    if (offset < 0 || skipped >= ranks.count) return {};
    std::size_t count = ranks.count - skipped;
    if (limit >= 0) count = std::min(count, magnitude(limit));
    return {.first = from == End::front ? ranks.first + skipped : ranks.end() - skipped - count,
            .count = count};
  }
};

void query_range(Invocation& call, RangeQuery query) {
  query.read_options(call);
  const auto range = open_range(call, query.stores ? 2 : 1, *query.by, *query.from);
  if (!range) return;
  auto members = range->set.read(query.limited(range->ranks), *query.from);
  query.stores ? store_scored(call, std::move(members))
               : answer_scored(call.reply, members, query.with_scores);
}

}  // namespace

void zrange(Invocation& call) {
  query_range(call, {});
}

void zrangestore(Invocation& call) {
  query_range(call, {.stores = true});
}

void zrange_by(Invocation& call, RangeBy by, End from) {
  query_range(call, {.by = by, .from = from});
}

void zcount_by(Invocation& call, RangeBy by) {
  if (const auto range = open_range(call, 1, by, End::front)) call.reply.count(range->ranks.count);
}

void zremrange_by(Invocation& call, RangeBy by) {
  auto range = open_range(call, 1, by, End::front);
  if (!range) return;
  range->set.remove(range->ranks);
  if (range->ranks.count > 0) {
    call.notify_removal(EventClass::sorted_set, lower_case(call.words[0]), call.words[1]);
  }
  call.reply.count(range->ranks.count);
}

}  // namespace coterie::redis
