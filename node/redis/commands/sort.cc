#include "node/redis/commands/sort.h"

#include <algorithm>
#include <cmath>
#include <string>
#include <vector>

#include "base/redis_limits.h"
#include "node/redis/commands/list.h"
#include "node/redis/commands/members.h"
#include "node/redis/commands/sorted_set.h"
#include "node/redis/formats/numbers.h"
#include "ring/redis/partition_key.h"

namespace coterie::redis {
namespace {

struct SortOptions {
  bool sorts = true;
  bool is_descending = false;
  bool is_alphabetic = false;
  std::int64_t offset = 0;
  std::int64_t count = -1;
  std::optional<BytesView> destination;
};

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
      if (call.words[++i].contains('*')) call.fail("ERR BY option of SORT denied in Cluster mode.");
      options.sorts = false;
    } else {
      call.fail(call.has_value(i, "get") ? "ERR GET option of SORT denied in Cluster mode."
                                         : syntax_error);
    }
  }
  return options;
}

std::vector<Scored> elements_to_sort(Invocation& call) {
  const auto present = call.data.find(call.words[1]);
  if (!present) return {};
  std::vector<Scored> all;
  const auto collect = [&](const auto& collection, auto text_of) {
    const std::size_t size = collection ? collection->size() : 0;
    if (size > limits::redis_combined_elements) {
      return call.fail("ERR SORT takes at most " + std::to_string(limits::redis_combined_elements) +
                       " elements");
    }
    for (std::size_t i = 0; i < size; ++i) all.push_back({.name = text_of(collection->at(i))});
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
  }
  // SORT runs on the register of its source key. A STORE key with a different hash tag belongs to
  // another register, so later commands would never find the result.
  if (options.destination && !call.is_whole_database &&
      tag_of(*options.destination) != tag_of(call.words[1])) {
    return call.fail("CROSSSLOT Keys in request don't hash to the same slot");
  }
  std::vector<Scored> all = elements_to_sort(call);
  if (call.has_failed) return;
  if (options.sorts && !options.is_alphabetic) {
    for (Scored& each : all) {
      const auto score = read_lax_number(each.name);
      const bool overflows = score && std::isinf(*score) && !read_number(each.name);
      if (!score || overflows)
        return call.fail("ERR One or more scores can't be converted into double");
      each.score = *score;
    }
  }
  if (options.sorts) std::ranges::sort(all);
  if (options.is_descending) std::ranges::reverse(all);
  auto chosen = std::span(all).subspan(std::min(magnitude(options.offset), all.size()));
  if (options.count >= 0) chosen = chosen.first(std::min(magnitude(options.count), chosen.size()));
  if (options.destination) {
    call.data.remove(*options.destination);
    List list(call.data.open(*options.destination, Type::list));
    for (const Scored& each : chosen) list.push(End::back, each.name);
    return call.reply.count(chosen.size());
  }
  answer_scored(call.reply, chosen, false);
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
