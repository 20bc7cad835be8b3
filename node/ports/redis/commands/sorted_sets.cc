#include <algorithm>
#include <array>
#include <cmath>
#include <cstdint>
#include <limits>
#include <utility>

#include "base/text/text.h"
#include "node/ports/redis/commands/arguments.h"
#include "node/ports/redis/commands/combine.h"
#include "node/ports/redis/commands/command.h"
#include "node/ports/redis/commands/members.h"
#include "node/ports/redis/commands/sorted_set.h"
#include "node/ports/redis/formats/numbers.h"

namespace coterie::redis {
namespace {
/// Says whether a range in a sorted set is given by ranks, scores or names.
enum class RangeBy : std::uint8_t { rank, score, name };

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

void zrange(Invocation& call) {
  query_range(call, {});
}

void zrangestore(Invocation& call) {
  query_range(call, {.stores = true});
}

/// Executes the forms of ZRANGE that have their options in their names, such as ZREVRANGEBYSCORE.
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

namespace on_sorted_sets {

struct Addition {
  bool nx = false;
  bool xx = false;
  bool gt = false;
  bool lt = false;
  bool ch = false;
  bool incr = false;
  std::vector<Scored> members;
};

Addition read_addition(Invocation& call) {
  Addition add{.incr = call.is(0, "zincrby")};
  std::size_t i = 2;
  for (;; ++i) {
    if (call.is(i, "nx")) {
      add.nx = true;
    } else if (call.is(i, "xx")) {
      add.xx = true;
    } else if (call.is(i, "gt")) {
      add.gt = true;
    } else if (call.is(i, "lt")) {
      add.lt = true;
    } else if (call.is(i, "ch")) {
      add.ch = true;
    } else if (call.is(i, "incr")) {
      add.incr = true;
    } else {
      break;
    }
  }
  const std::size_t left = call.words.size() - i;
  if (left == 0 || left % 2 != 0) call.fail(syntax_error);
  if (add.nx && add.xx) call.fail("ERR XX and NX options at the same time are not compatible");
  if ((add.gt && add.lt) || (add.nx && (add.gt || add.lt))) {
    call.fail("ERR GT, LT, and/or NX options at the same time are not compatible");
  }
  if (add.incr && left > 2) call.fail("ERR INCR option supports a single increment-element pair");
  for (; i + 1 < call.words.size(); i += 2) {
    add.members.push_back({.score = call.number(i), .name = call.words[i + 1]});
  }
  return add;
}

void answer_score(Reply& reply, std::optional<double> score) {
  score ? reply.number(*score) : reply.null();
}

void zadd(Invocation& call) {
  const Addition add = read_addition(call);
  auto set = SortedSet::open(call, call.words[1]);
  if (!set) return;
  std::size_t count = 0;
  std::optional<double> last_score;
  bool is_changed = false;
  for (Scored member : add.members) {
    const auto old = set->score(member.name);
    if (old ? add.nx : add.xx) continue;
    if (old && add.incr) member.score += *old;
    if (std::isnan(member.score)) return call.fail("ERR resulting score is not a number (NaN)");
    if (old && ((add.gt && member.score <= *old) || (add.lt && member.score >= *old))) continue;
    last_score = member.score;
    if (old == member.score) continue;
    set->put(member);
    is_changed = true;
    if (!old || add.ch) ++count;
  }
  if (is_changed) call.notify(EventClass::sorted_set, add.incr ? "zincr" : "zadd", call.words[1]);
  add.incr ? answer_score(call.reply, last_score) : call.reply.count(count);
}

void zrem(Invocation& call) {
  auto set = SortedSet::open(call, call.words[1]);
  if (!set) return;
  std::int64_t removed = 0;
  for (const BytesView name : call.words.subspan(2)) removed += set->remove(name) ? 1 : 0;
  if (removed > 0) call.notify_removal(EventClass::sorted_set, "zrem", call.words[1]);
  call.reply.integer(removed);
}

void zscore(Invocation& call) {
  const auto set = SortedSet::open(call, call.words[1]);
  if (set) answer_score(call.reply, set->score(call.words[2]));
}

void zmscore(Invocation& call) {
  const auto set = SortedSet::open(call, call.words[1]);
  if (!set) return;
  call.reply.array(call.words.size() - 2);
  for (const BytesView name : call.words.subspan(2)) answer_score(call.reply, set->score(name));
}

template <End from>
void zrank(Invocation& call) {
  if (call.words.size() > 4) return call.fail_by_name("wrong number of arguments for");
  const bool with_score = call.words.size() == 4;
  if (with_score && !call.is(3, "withscore")) return call.fail(syntax_error);
  const auto set = SortedSet::open(call, call.words[1]);
  if (!set) return;
  const auto score = set->score(call.words[2]);
  if (!score) return with_score ? call.reply.null_array() : call.reply.null();
  const std::size_t rank = set->rank({.score = *score, .name = call.words[2]});
  if (with_score) call.reply.array(2);
  call.reply.count(from == End::front ? rank : set->size() - 1 - rank);
  if (with_score) call.reply.number(*score);
}

/// Removes and returns up to `count` members. Sends the client an error if the key is not a sorted
/// set.
std::vector<Scored> take(Invocation& call, BytesView key, End end, std::size_t count) {
  auto set = SortedSet::open(call, key);
  if (!set) return {};
  const std::size_t size = set->size();
  count = std::min(count, size);
  const Slice ranks{.first = end == End::front ? 0 : size - count, .count = count};
  std::vector<Scored> members = set->read(ranks, end);
  set->remove(ranks);
  if (count > 0) {
    call.notify_removal(EventClass::sorted_set, end == End::front ? "zpopmin" : "zpopmax", key);
  }
  return members;
}

void answer_member(Reply& reply, const Scored& member) {
  reply.bulk(member.name);
  reply.number(member.score);
}

template <End end>
void pop(Invocation& call) {
  if (call.words.size() > 3) return call.fail(syntax_error);
  const bool has_count = call.words.size() == 3;
  const std::size_t count = has_count ? call.at_least(2, 0, not_positive) : 1;
  const auto members = take(call, call.words[1], end, count);
  if (call.has_failed) return;
  if (has_count || members.empty()) return answer_scored(call.reply, members, true);
  call.reply.array(2);
  answer_member(call.reply, members[0]);
}

template <End end>
void bpop(Invocation& call) {
  check_timeout(call, call.words.size() - 1);
  const Words keys = call.words.subspan(1, call.words.size() - 2);
  const auto key = key_to_pop(call, keys, Type::sorted_set, true);
  if (!key) return;
  call.reply.array(3);
  call.reply.bulk(*key);
  for (const Scored& member : take(call, *key, end, 1)) answer_member(call.reply, member);
}

template <bool blocks>
void mpop(Invocation& call) {
  const MultiPop wanted = read_multi_pop(call, Type::sorted_set, blocks);
  const auto key = key_to_pop(call, wanted.keys, Type::sorted_set, blocks);
  if (!key) return;
  const auto members = take(call, *key, wanted.end, wanted.count);
  call.reply.array(2);
  call.reply.bulk(*key);
  call.reply.array(members.size());
  for (const Scored& member : members) {
    call.reply.array(2);
    answer_member(call.reply, member);
  }
}

using enum Combination;
using enum Delivery;
constexpr std::uint32_t waits = write | fast | blocking;
constexpr Keys sources{.counted_at = 1};
constexpr Keys destination_and_sources{.first = 1, .last = 1, .counted_at = 2};

constexpr std::array commands = {
    data_row("zadd", -4, write | fast, zadd, "Adds members or changes their scores."),
    data_row("zincrby", 4, write | fast, zadd, "Adds to a member's score."),
    data_row("zrem", -3, write | fast, zrem, "Removes members."),
    data_row("zcard", 2, readonly | fast, with<count_members, Type::sorted_set>,
             "Counts the members."),
    data_row("zscore", 3, readonly | fast, zscore, "Returns one member's score."),
    data_row("zmscore", -3, readonly | fast, zmscore, "Returns the scores of several members."),
    data_row("zrank", -3, readonly | fast, zrank<End::front>,
             "Counts the members before a member."),
    data_row("zrevrank", -3, readonly | fast, zrank<End::back>,
             "Counts the members after a member."),
    data_row("zcount", 4, readonly | fast, with<zcount_by, RangeBy::score>,
             "Counts the members between two scores."),
    data_row("zlexcount", 4, readonly | fast, with<zcount_by, RangeBy::name>,
             "Counts the members between two names."),
    data_row("zrange", -4, readonly, zrange,
             "Returns the members between two ranks, scores or names."),
    data_row("zrangestore", -5, write, zrangestore, "Stores the result of ZRANGE.", two_keys),
    data_row("zrevrange", -4, readonly, with<zrange_by, RangeBy::rank, End::back>,
             "Does ZRANGE with REV."),
    data_row("zrangebyscore", -4, readonly, with<zrange_by, RangeBy::score, End::front>,
             "Does ZRANGE with BYSCORE."),
    data_row("zrevrangebyscore", -4, readonly, with<zrange_by, RangeBy::score, End::back>,
             "Does ZRANGE with BYSCORE and REV."),
    data_row("zrangebylex", -4, readonly, with<zrange_by, RangeBy::name, End::front>,
             "Does ZRANGE with BYLEX."),
    data_row("zrevrangebylex", -4, readonly, with<zrange_by, RangeBy::name, End::back>,
             "Does ZRANGE with BYLEX and REV."),
    data_row("zremrangebyrank", 4, write, with<zremrange_by, RangeBy::rank>,
             "Removes the members between two ranks."),
    data_row("zremrangebyscore", 4, write, with<zremrange_by, RangeBy::score>,
             "Removes the members between two scores."),
    data_row("zremrangebylex", 4, write, with<zremrange_by, RangeBy::name>,
             "Removes the members between two names."),
    data_row("zpopmin", -2, write | fast, pop<End::front>,
             "Takes the members with the lowest scores."),
    data_row("zpopmax", -2, write | fast, pop<End::back>,
             "Takes the members with the highest scores."),
    data_row("zmpop", -4, write, mpop<false>,
             "Takes members from the first sorted set that has some.", sources),
    data_row("bzpopmin", -3, waits, bpop<End::front>, "Waits for a member, then does ZPOPMIN.",
             {.first = 1, .last = -2}),
    data_row("bzpopmax", -3, waits, bpop<End::back>, "Waits for a member, then does ZPOPMAX.",
             {.first = 1, .last = -2}),
    data_row("bzmpop", -5, write | blocking, mpop<true>, "Waits for a member, then does ZMPOP.",
             {.counted_at = 2}),
    data_row("zrandmember", -2, readonly, with<random_members, Type::sorted_set>,
             "Chooses members at random."),
    data_row("zscan", -3, readonly, with<scan_members, Type::sorted_set>,
             "Returns the next part of a sorted set."),
    data_row("zunion", -3, readonly, with<combine_sorted_sets, unite, returned>,
             "Returns the members that any of the sets has.", sources),
    data_row("zinter", -3, readonly, with<combine_sorted_sets, intersect, returned>,
             "Returns the members that all the sets have.", sources),
    data_row("zdiff", -3, readonly, with<combine_sorted_sets, subtract, returned>,
             "Returns the members that only the first set has.", sources),
    data_row("zunionstore", -4, write, with<combine_sorted_sets, unite, stored>,
             "Stores the result of ZUNION.", destination_and_sources),
    data_row("zinterstore", -4, write, with<combine_sorted_sets, intersect, stored>,
             "Stores the result of ZINTER.", destination_and_sources),
    data_row("zdiffstore", -4, write, with<combine_sorted_sets, subtract, stored>,
             "Stores the result of ZDIFF.", destination_and_sources),
    data_row("zintercard", -3, readonly, with<combine_sorted_sets, intersect, counted>,
             "Counts the result of ZINTER.", sources),
};

}  // namespace on_sorted_sets
}  // namespace

Group sorted_set_commands() {
  return {.name = "sorted-set", .commands = on_sorted_sets::commands};
}

}  // namespace coterie::redis
