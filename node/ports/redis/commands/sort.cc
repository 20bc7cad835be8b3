#include "node/ports/redis/commands/sort.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <string>
#include <tuple>
#include <vector>

#include "base/redis_limits.h"
#include "node/ports/redis/commands/hash.h"
#include "node/ports/redis/commands/list.h"
#include "node/ports/redis/commands/members.h"
#include "node/ports/redis/commands/permits.h"
#include "node/ports/redis/commands/sorted_set.h"
#include "node/ports/redis/formats/numbers.h"
#include "node/registers/large_change_limits.h"
#include "redis_formats/partition_key.h"

namespace coterie::redis {
namespace {

struct SortOptions {
  bool sorts = true;
  bool is_descending = false;
  bool is_alphabetic = false;
  std::int64_t offset = 0;
  std::int64_t count = -1;
  std::optional<BytesView> destination;
  std::optional<BytesView> by;  // the pattern of the keys that hold the weights
  std::vector<BytesView> gets;
};

/// An element and its weight.
struct Weighed {
  double score = 0;
  std::optional<BytesView> text;
  BytesView name;

  [[nodiscard]] bool operator<(const Weighed& other) const {
    return std::tie(score, text, name) < std::tie(other.score, other.text, other.name);
  }
};

/// Refuses a BY or GET that may read keys which the request cannot reach, or the user may not see.
void check_pattern(Invocation& call, std::string_view option) {
  const Bytes start = "ERR " + Bytes(option) + " option of SORT denied ";
  const auto every_key = std::to_array<BytesView>({"get", ""});
  if (call.permits && !denial(*call.permits, *find_command("get"), every_key).empty()) {
    call.fail(start + "due to insufficient ACL permissions.");
  }
  if (!call.is_whole_database && !call.data.may_spread()) call.fail(start + "in Cluster mode.");
}

/// Returns the string or hash field that `pattern` names for an element, as in "weight_*" or
/// "user:*->name".
std::optional<BytesView> look_up(Invocation& call, BytesView pattern, BytesView element) {
  if (pattern == "#") return element;
  const std::size_t star = pattern.find('*');
  if (star == BytesView::npos) return std::nullopt;
  std::size_t arrow = pattern.find("->", star);
  if (arrow == BytesView::npos || arrow + 2 == pattern.size()) arrow = pattern.size();
  Bytes key(pattern.substr(0, arrow));
  key.replace(star, 1, element);
  const auto present = call.data.find(key);
  const bool is_field = arrow < pattern.size();
  if (!present || present->type != (is_field ? Type::hash : Type::string)) return std::nullopt;
  if (!is_field) return call.read(present->text);
  return Hash(call.data.open(key, Type::hash)).value_of(pattern.substr(arrow + 2));
}

void weigh(Invocation& call, const SortOptions& options, Weighed& each) {
  const auto weight = options.by ? look_up(call, *options.by, each.name) : each.name;
  if (options.is_alphabetic) each.text = weight;
  if (options.is_alphabetic || !weight) return;
  const auto score = read_lax_number(*weight);
  const bool overflows = score && std::isinf(*score) && !read_number(*weight);
  if (!score || overflows) call.fail("ERR One or more scores can't be converted into double");
  each.score = score.value_or(0);
}

SortOptions read_sort_options(Invocation& call) {
  SortOptions options;
  for (std::size_t i = 2; i < call.words.size(); ++i) {
    if (call.is(i, "asc") || call.is(i, "desc")) {
      options.is_descending = call.is(i, "desc");
    } else if (call.is(i, "alpha")) {
      options.is_alphabetic = true;
    } else if (call.is(i, "limit") && i + 2 < call.words.size()) {
      options.offset = std::max<std::int64_t>(call.integer(++i), 0);
      options.count = call.integer(++i);
    } else if (call.has_value(i, "store") && call.is(0, "sort")) {
      options.destination = call.words[++i];
    } else if (call.has_value(i, "by")) {
      options.by = call.words[++i];
      if (options.by->contains('*')) check_pattern(call, "BY");
      if (!options.by->contains('*')) options.sorts = false;
    } else if (call.has_value(i, "get")) {
      check_pattern(call, "GET");
      options.gets.push_back(call.words[++i]);
    } else {
      call.fail(syntax_error);
    }
  }
  return options;
}

std::vector<Weighed> elements_to_sort(Invocation& call) {
  const auto present = call.data.find(call.words[1]);
  if (!present) return {};
  std::vector<Weighed> all;
  const auto collect = [&](const auto& collection, auto text_of) {
    const std::size_t size = collection ? collection->size() : 0;
    if (size > limits::large_change_elements) {
      return call.fail("ERR SORT takes at most " + std::to_string(limits::large_change_elements) +
                       " elements; keep so many in a sorted set");
    }
    if (size > 0) collection->want_all();
    for (std::size_t i = 0; i < size && collection->size() > 0; ++i)
      all.push_back({.text = {}, .name = text_of(collection->at(i))});
  };
  const auto name = [](const auto& member) { return member.name; };
  if (present->type == Type::list) {
    collect(List::open(call, call.words[1]), [](BytesView text) { return text; });
  } else if (present->type == Type::sorted_set) {
    collect(SortedSet::open(call, call.words[1]), name);
  } else {
    collect(Members::open(call, call.words[1], Type::set), name);
  }
  return all;
}

}  // namespace

void sort_elements(Invocation& call) {
  SortOptions options = read_sort_options(call);
  // As in Redis, a script or STORE gets the same order from equal sets.
  if (!options.sorts && (call.is_in_script || options.destination) &&
      call.data.holds(call.words[1], Type::set)) {
    options.sorts = options.is_alphabetic = true;
    options.by.reset();
  }
  // Without transactions, SORT runs on the register of its source key, and later commands would
  // never find a result with another hash tag.
  if (options.destination && !call.is_whole_database && !call.data.may_spread() &&
      tag_of(*options.destination) != tag_of(call.words[1])) {
    return call.fail("CROSSSLOT Keys in request don't hash to the same slot");
  }
  std::vector<Weighed> all = elements_to_sort(call);
  if (call.has_failed) return;
  if (options.sorts) {
    for (Weighed& each : all) weigh(call, options, each);
    if (call.has_failed) return;
    std::sort(all.begin(), all.end());
  }
  if (options.is_descending) std::ranges::reverse(all);
  auto chosen = std::span(all).subspan(std::min(magnitude(options.offset), all.size()));
  if (options.count >= 0) chosen = chosen.first(std::min(magnitude(options.count), chosen.size()));
  if (options.gets.empty()) options.gets.emplace_back("#");
  std::vector<std::optional<BytesView>> results;
  std::size_t bytes = 0;
  for (const Weighed& each : chosen) {
    for (const BytesView pattern : options.gets) {
      bytes += results.emplace_back(look_up(call, pattern, each.name)).value_or("").size();
      if (bytes > limits::redis_large_reply_bytes ||
          results.size() > limits::large_change_elements) {
        return call.fail("ERR the result of SORT is too large; ask for it in parts with LIMIT");
      }
    }
  }
  if (call.has_failed) return;
  if (options.destination) {
    const bool existed = call.data.remove(*options.destination);
    std::vector<BytesView> values;
    values.reserve(results.size());
    for (const auto& result : results) values.push_back(result.value_or(""));
    List(call.data.open(*options.destination, Type::list)).fill(values);
    call.notify_result(EventClass::list, "sortstore", *options.destination, existed);
    return call.reply.count(results.size());
  }
  call.reply.array(results.size());
  for (const auto& result : results) {
    if (call.reply.bytes().size() > call.data.most_reply_bytes()) return;
    result ? call.reply.bulk(*result) : call.reply.null();
  }
}

std::optional<std::vector<BytesView>> keys_of_sort(Words words) {
  std::vector<BytesView> keys{words[1]};
  for (std::size_t i = 2; i + 1 < words.size(); ++i) {
    if (is_word(words[i], "store")) {
      keys.resize(1);
      keys.push_back(words[++i]);
    } else if (is_word(words[i], "by") || is_word(words[i], "get")) {
      ++i;
    }
  }
  return keys;
}

}  // namespace coterie::redis
