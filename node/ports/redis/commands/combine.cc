#include "node/ports/redis/commands/combine.h"

#include <algorithm>
#include <cmath>
#include <string>
#include <utility>
#include <vector>

#include "base/limits/redis_limits.h"
#include "base/text/text.h"
#include "node/ports/redis/commands/arguments.h"
#include "node/ports/redis/commands/members.h"
#include "node/ports/redis/commands/sorted_set.h"
#include "node/registers/large_change_limits.h"

namespace coterie::redis {
namespace {

constexpr BytesView negative_limit = "ERR LIMIT can't be negative";

/// Computes one union, intersection or difference of Redis sets or sorted sets. The members of a
/// plain set have the score 1.
class Combiner {
 public:
  /// Opens the sets at `keys` as the inputs. Plain sets are always accepted. Sorted sets are
  /// accepted only if `type` is Type::sorted_set.
  Combiner(Invocation& call, Words keys, Type type) : call_(call) {
    for (const BytesView key : keys) {
      const auto present = call.data.find(key);
      auto members = Members::open(call, key, present && present->type == type ? type : Type::set);
      if (!members) return;
      const std::size_t size = members->size();
      sources_.push_back({.members = std::move(*members), .size = size});
    }
  }

  /// Parses one weight per source set, starting at the command argument `index`.
  void read_weights(std::size_t index) {
    for (Source& source : sources_) {
      source.weight = call_.number(index++, "ERR weight value is not a float");
    }
  }

  void read_aggregate(std::size_t index) {
    takes_least_ = call_.is(index, "min");
    takes_greatest_ = call_.is(index, "max");
    if (!takes_least_ && !takes_greatest_ && !call_.is(index, "sum")) call_.fail(syntax_error);
  }

  /// Computes the union, intersection or difference of the source sets. A nonzero `limit` caps the
  /// size of an intersection. An error makes the Redis command fail.
  std::vector<Scored> result(Combination combination, std::size_t limit = 0) {
    if (call_.has_failed) return {};
    Order order;
    for (const Source& source : sources_) order.push_back(&source);
    // Sort by size, so that an intersection iterates only over the smallest set. Redis also sums
    // scores in this order, so floating-point rounding matches Redis.
    if (combination != Combination::subtract) std::ranges::stable_sort(order, {}, &Source::size);
    if (combination == Combination::unite) return unite(order);
    return filter(order, combination == Combination::intersect, limit);
  }

 private:
  struct Source {
    Members members;
    std::size_t size = 0;
    double weight = 1;

    [[nodiscard]] double score(BytesView value) const {
      return weight * (value.empty() ? 1 : decode_score(value));
    }
  };
  using Order = std::vector<const Source*>;

  static double nan_to_zero(double score) { return std::isnan(score) ? 0 : score; }

  [[nodiscard]] double aggregate(double so_far, double score) const {
    if (takes_least_) return std::min(so_far, score);
    return takes_greatest_ ? std::max(so_far, score) : nan_to_zero(so_far + score);
  }

  /// Fails the command and returns false if it would go through too many members.
  bool may_look_at(std::size_t members) {
    if (members <= limits::large_change_elements) return true;
    call_.fail("ERR one command may combine " + std::to_string(limits::large_change_elements) +
               " members; keep the data in several smaller sets");
    return false;
  }

  /// The same for their bytes, because a command may name one set many times.
  bool may_compare(BytesView name) {
    const std::size_t most = std::max(limits::redis_combined_bytes, call_.data.most_reply_bytes());
    bytes_ += name.size();
    if (bytes_ <= most) return true;
    call_.fail("ERR one command may combine members with " + std::to_string(most) + " bytes");
    return false;
  }

  /// Returns the members in the order of their names.
  std::vector<Scored> unite(const Order& order) {
    std::size_t members = 0;
    for (const Source* source : order) members += source->size;
    if (!may_look_at(members)) return {};
    for (const Source* source : order) source->members.want_all();
    std::vector<Scored> all;
    for (const Source* source : order) {
      for (std::size_t i = 0; i < source->members.size(); ++i) {
        const Members::Entry member = source->members.at(i);
        if (!may_compare(member.name)) return {};
        all.push_back({.score = nan_to_zero(source->score(member.value)), .name = member.name});
      }
    }
    std::ranges::stable_sort(all, {}, &Scored::name);
    std::size_t kept = 0;
    for (const Scored& each : all) {
      const bool is_known = kept > 0 && all[kept - 1].name == each.name;
      if (is_known) all[kept - 1].score = aggregate(all[kept - 1].score, each.score);
      if (!is_known) all[kept++] = each;
    }
    all.resize(kept);
    return all;
  }

  /// Returns the members of the first set that are in all other sets (if `is_in_all`) or in none of
  /// them (otherwise).
  std::vector<Scored> filter(const Order& order, bool is_in_all, std::size_t limit) {
    std::vector<Scored> kept;
    const Source& first = *order.front();
    if (limit == 0) {
      if (!may_look_at(first.size)) return {};
      first.members.want_all();
    }
    std::size_t looks = 0;
    // Lookups go on after a missing page, but at() does not. So it reads ahead, in growing steps.
    std::vector<Members::Entry> members;
    for (std::size_t i = 0; i < first.size && (limit == 0 || kept.size() < limit); ++i) {
      if (i == members.size()) {
        const std::size_t end = limit == 0 ? first.size : 2 * i + 1;
        while (members.size() < std::min(end, first.members.size())) {
          members.push_back(first.members.at(members.size()));
        }
        if (first.members.size() == 0) return {};
      }
      const Members::Entry member = members[i];
      // Each member is looked for in a few sets, usually. That must not multiply without a bound.
      if (!may_look_at(std::max(i, looks / 4))) return {};
      double score = nan_to_zero(first.score(member.value));
      std::size_t next = 1;
      for (; next < order.size(); ++next, ++looks) {
        if (!may_compare(member.name)) return {};
        const auto value = order[next]->members.find(member.name);
        if (value.has_value() != is_in_all) break;
        if (value) score = aggregate(score, order[next]->score(*value));
      }
      if (next == order.size()) kept.push_back({.score = score, .name = member.name});
    }
    return kept;
  }

  Invocation& call_;
  std::vector<Source> sources_;
  bool takes_least_ = false;
  bool takes_greatest_ = false;
  std::size_t bytes_ = 0;
};

}  // namespace

void combine_sets(Invocation& call, Combination combination, Delivery delivery) {
  const Words keys = call.words.subspan(delivery == Delivery::stored ? 2 : 1);
  const auto result = Combiner(call, keys, Type::set).result(combination);
  if (call.has_failed) return;
  if (delivery == Delivery::returned) {
    call.reply.set(result.size());
    for (const Scored& member : result) call.reply.bulk(member.name);
    return;
  }
  const bool existed = call.data.remove(call.words[1]);
  Members destination(call.data.open(call.words[1], Type::set), Type::set);
  std::vector<BytesView> names;
  names.reserve(result.size());
  for (const Scored& member : result) names.push_back(member.name);
  destination.fill(names);
  call.notify_result(EventClass::set, lower_case(call.words[0]), call.words[1], existed);
  call.reply.count(result.size());
}

void sintercard(Invocation& call) {
  const std::size_t keys = call.at_least(1, 1, "ERR numkeys should be greater than 0");
  if (keys > call.words.size() - 2) {
    return call.fail("ERR Number of keys can't be greater than number of args");
  }
  std::size_t limit = 0;
  for (std::size_t i = 2 + keys; i < call.words.size(); i += 2) {
    if (!call.has_value(i, "limit")) return call.fail(syntax_error);
    limit = call.at_least(i + 1, 0, negative_limit);
  }
  Combiner combiner(call, call.words.subspan(2, keys), Type::set);
  const auto result = combiner.result(Combination::intersect, limit);
  if (!call.has_failed) call.reply.count(result.size());
}

void combine_sorted_sets(Invocation& call, Combination combination, Delivery delivery) {
  const std::size_t first_key = delivery == Delivery::stored ? 3 : 2;
  const std::int64_t given = call.integer(first_key - 1);
  if (given < 1) return call.fail_by_name("at least 1 input key is needed for");
  const std::size_t keys = magnitude(given);
  if (keys > call.words.size() - first_key) return call.fail(syntax_error);
  Combiner combiner(call, call.words.subspan(first_key, keys), Type::sorted_set);
  const bool computes_scores =
      combination != Combination::subtract && delivery != Delivery::counted;
  bool with_scores = false;
  std::size_t limit = 0;
  for (std::size_t i = first_key + keys; i < call.words.size(); ++i) {
    if (computes_scores && call.is(i, "weights") && i + keys < call.words.size()) {
      combiner.read_weights(i + 1);
      i += keys;
    } else if (computes_scores && call.has_value(i, "aggregate")) {
      combiner.read_aggregate(++i);
    } else if (delivery == Delivery::returned && call.is(i, "withscores")) {
      with_scores = true;
    } else if (delivery == Delivery::counted && call.has_value(i, "limit")) {
      limit = call.at_least(++i, 0, negative_limit);
    } else {
      call.fail(syntax_error);
    }
  }
  auto result = combiner.result(combination, limit);
  if (call.has_failed) return;
  if (delivery == Delivery::counted) return call.reply.count(result.size());
  if (delivery == Delivery::stored) return store_scored(call, std::move(result));
  std::sort(result.begin(), result.end());
  answer_scored(call.reply, result, with_scores);
}

}  // namespace coterie::redis
