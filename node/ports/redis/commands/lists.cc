#include <algorithm>
#include <array>
#include <functional>

#include "node/ports/redis/commands/arguments.h"
#include "node/ports/redis/commands/command.h"
#include "node/ports/redis/commands/list.h"

namespace coterie::redis {
namespace {
namespace on_lists {

void notify_push(Invocation& call, BytesView key, End end) {
  call.notify(EventClass::list, end == End::front ? "lpush" : "rpush", key);
}

void notify_pop(Invocation& call, BytesView key, End end) {
  call.notify_removal(EventClass::list, end == End::front ? "lpop" : "rpop", key);
}

template <End end>
void push(Invocation& call) {
  auto list = List::open(call, call.words[1]);
  if (!list) return;
  for (const BytesView value : call.words.subspan(2)) list->push(end, value);
  notify_push(call, call.words[1], end);
  call.reply.count(list->size());
}

template <End end>
void pushx(Invocation& call) {
  call.data.find(call.words[1]) ? push<end>(call) : call.reply.integer(0);
}

/// Pops up to `wanted` elements and replies with an array. If `wanted` is nullopt, pops one element
/// and replies with a bulk string.
void take(Invocation& call, BytesView key, List list, End end, std::optional<std::size_t> wanted) {
  Reply& reply = call.reply;
  const std::size_t size = list.size();
  const std::size_t count = std::min(wanted.value_or(1), size);
  const Slice taken{.first = end == End::front ? 0 : size - count, .count = count};
  list.want(taken);
  if (wanted) reply.array(count);
  for (std::size_t i = 0; i < count && !list.empty(); ++i)
    reply.bulk(list.at(end == End::front ? i : size - 1 - i));
  list.remove(taken);
  if (count > 0) notify_pop(call, key, end);
}

template <End end>
void pop(Invocation& call) {
  if (call.words.size() > 3) return call.fail_by_name("wrong number of arguments for");
  std::optional<std::size_t> count;
  if (call.words.size() == 3) count = call.at_least(2, 0, not_positive);
  auto list = List::open(call, call.words[1]);
  if (!list) return;
  if (list->empty()) return count ? call.reply.null_array() : call.reply.null();
  take(call, call.words[1], std::move(*list), end, count);
}

template <End end>
void bpop(Invocation& call) {
  check_timeout(call, call.words.size() - 1);
  const auto key = key_to_pop(call, call.words.subspan(1, call.words.size() - 2), Type::list, true);
  if (!key) return;
  call.reply.array(2);
  call.reply.bulk(*key);
  take(call, *key, List(call.data.open(*key, Type::list)), end, std::nullopt);
}

template <bool blocks>
void mpop(Invocation& call) {
  const MultiPop wanted = read_multi_pop(call, Type::list, blocks);
  const auto key = key_to_pop(call, wanted.keys, Type::list, blocks);
  if (!key) return;
  call.reply.array(2);
  call.reply.bulk(*key);
  take(call, *key, List(call.data.open(*key, Type::list)), wanted.end, wanted.count);
}

void move_element(Invocation& call, End from, End to, bool blocks) {
  if (blocks) check_timeout(call, call.words.size() - 1);
  if (blocks && !key_to_pop(call, call.words.subspan(1, 1), Type::list, true)) return;
  auto source = List::open(call, call.words[1]);
  if (!source) return;
  const std::size_t size = source->size();
  if (size == 0) return call.reply.null();
  auto destination = List::open(call, call.words[2]);
  if (!destination) return;
  // Push before popping. If source and destination are the same list, popping first could empty it,
  // and it would lose its expiry time.
  std::size_t index = from == End::front ? 0 : size - 1;
  const BytesView value = source->at(index);
  destination->push(to, value);
  if (call.words[1] == call.words[2] && to == End::front) ++index;
  source->remove({.first = index, .count = 1});
  notify_push(call, call.words[2], to);
  notify_pop(call, call.words[1], from);
  call.reply.bulk(value);
}

template <bool blocks>
void lmove(Invocation& call) {
  const End from = read_end(call, 3, Type::list);
  move_element(call, from, read_end(call, 4, Type::list), blocks);
}

template <bool blocks>
void rpoplpush(Invocation& call) {
  move_element(call, End::back, End::front, blocks);
}

void llen(Invocation& call) {
  if (const auto list = List::open(call, call.words[1])) call.reply.count(list->size());
}

/// Parses the index argument of LINDEX or LSET. Returns nullopt if the list has no such element.
std::optional<std::size_t> read_index(Invocation& call, const List& list) {
  const std::int64_t index = call.integer(2);
  const Slice slice = slice_of(index, index, list.size());
  return slice.count == 0 || call.has_failed ? std::nullopt : std::optional(slice.first);
}

void lindex(Invocation& call) {
  const auto list = List::open(call, call.words[1]);
  if (!list) return;
  if (list->empty()) return call.reply.null();
  const auto index = read_index(call, *list);
  if (!call.has_failed) index ? call.reply.bulk(list->at(*index)) : call.reply.null();
}

void lset(Invocation& call) {
  auto list = List::open(call, call.words[1]);
  if (!list) return;
  if (list->empty()) return call.fail(no_such_key);
  const auto index = read_index(call, *list);
  if (!index) return call.fail("ERR index out of range");
  list->set(*index, call.words[3]);
  call.notify(EventClass::list, "lset", call.words[1]);
  call.reply.ok();
}

void lrange(Invocation& call) {
  const std::int64_t start = call.integer(2);
  const std::int64_t stop = call.integer(3);
  const auto list = List::open(call, call.words[1]);
  if (!list) return;
  const Slice slice = slice_of(start, stop, list->size());
  list->want(slice);
  call.reply.array(slice.count);
  for (std::size_t i = slice.first; i < slice.end() && !list->empty(); ++i)
    call.reply.bulk(list->at(i));
}

void ltrim(Invocation& call) {
  const std::int64_t start = call.integer(2);
  const std::int64_t stop = call.integer(3);
  auto list = List::open(call, call.words[1]);
  if (!list) return;
  const std::size_t size = list->size();
  const Slice kept = slice_of(start, stop, size);
  list->remove({.first = kept.end(), .count = size - kept.end()});
  list->remove({.first = 0, .count = kept.first});
  if (size > 0) call.notify_removal(EventClass::list, "ltrim", call.words[1]);
  call.reply.ok();
}

struct Search {
  BytesView value;
  bool is_backward = false;
  std::size_t skipped = 0;        // the number of initial matches to skip
  std::size_t most_found = 0;     // the maximum number of matches to return; 0 means no limit
  std::size_t most_compared = 0;  // the maximum number of elements to compare; 0 means no limit
};

std::vector<std::size_t> indexes_of(const List& list, const Search& search) {
  const std::size_t size = list.size();
  const std::size_t end = search.most_compared == 0 ? size : std::min(size, search.most_compared);
  // A search that may end early wants its elements in growing steps.
  constexpr std::size_t first_step = 32;
  constexpr std::size_t largest_step = 65536;
  std::vector<std::size_t> found;
  for (std::size_t i = 0, seen = 0, wanted = 0; i < end && !list.empty(); ++i) {
    if (i == wanted) {
      wanted =
          search.most_found == 0 ? end : std::min(end, i + std::clamp(i, first_step, largest_step));
      const Slice step{.first = search.is_backward ? size - wanted : i, .count = wanted - i};
      search.most_found == 0 ? list.want(step) : list.may_want(step);
    }
    const std::size_t index = search.is_backward ? size - 1 - i : i;
    if (list.at(index) != search.value || ++seen <= search.skipped) continue;
    found.push_back(index);
    if (found.size() == search.most_found) break;
  }
  return found;
}

void linsert(Invocation& call) {
  const bool is_after = call.is(2, "after");
  if (!is_after && !call.is(2, "before")) return call.fail(syntax_error);
  auto list = List::open(call, call.words[1]);
  if (!list) return;
  const auto found = indexes_of(*list, {.value = call.words[3], .most_found = 1});
  if (found.empty()) return call.reply.integer(list->empty() ? 0 : -1);
  list->insert(found[0] + (is_after ? 1 : 0), call.words[4]);
  call.notify(EventClass::list, "linsert", call.words[1]);
  call.reply.count(list->size());
}

void lrem(Invocation& call) {
  const std::int64_t count = call.integer(2);
  auto list = List::open(call, call.words[1]);
  if (!list) return;
  auto found = indexes_of(
      *list, {.value = call.words[3], .is_backward = count < 0, .most_found = magnitude(count)});
  // Remove from back to front, so that the remaining indexes stay valid.
  std::ranges::sort(found, std::greater());
  for (const std::size_t index : found) list->remove({.first = index, .count = 1});
  if (!found.empty()) call.notify_removal(EventClass::list, "lrem", call.words[1]);
  call.reply.count(found.size());
}

void lpos(Invocation& call) {
  Search search{.value = call.words[2], .most_found = 1};
  bool has_count = false;
  for (std::size_t i = 3; i < call.words.size(); i += 2) {
    if (call.has_value(i, "rank")) {
      const std::int64_t rank = call.integer(i + 1);
      if (rank == 0) {
        return call.fail(
            "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or "
            "use negative to start from the end of the list");
      }
      search.is_backward = rank < 0;
      search.skipped = magnitude(rank) - 1;
    } else if (call.has_value(i, "count")) {
      search.most_found = call.at_least(i + 1, 0, "ERR COUNT can't be negative");
      has_count = true;
    } else if (call.has_value(i, "maxlen")) {
      search.most_compared = call.at_least(i + 1, 0, "ERR MAXLEN can't be negative");
    } else {
      call.fail(syntax_error);
    }
  }
  const auto list = List::open(call, call.words[1]);
  if (!list) return;
  const auto found = indexes_of(*list, search);
  if (!has_count) return found.empty() ? call.reply.null() : call.reply.count(found[0]);
  call.reply.array(found.size());
  for (const std::size_t index : found) call.reply.count(index);
}

constexpr std::uint32_t waits = write | blocking;

constexpr std::array commands = {
    data_row("lpush", -3, write | fast, push<End::front>, "Adds elements at the front of a list."),
    data_row("rpush", -3, write | fast, push<End::back>, "Adds elements at the back of a list."),
    data_row("lpushx", -3, write | fast, pushx<End::front>, "Does LPUSH if the list exists."),
    data_row("rpushx", -3, write | fast, pushx<End::back>, "Does RPUSH if the list exists."),
    data_row("lpop", -2, write | fast, pop<End::front>, "Takes elements from the front of a list."),
    data_row("rpop", -2, write | fast, pop<End::back>, "Takes elements from the back of a list."),
    data_row("lmpop", -4, write, mpop<false>, "Takes elements from the first list that has some.",
             {.counted_at = 1}),
    data_row("lmove", 5, write, lmove<false>, "Moves an element between the ends of lists.",
             two_keys),
    data_row("rpoplpush", 3, write, rpoplpush<false>, "Does LMOVE from RIGHT to LEFT.", two_keys),
    data_row("blpop", -3, waits, bpop<End::front>, "Waits for an element, then does LPOP.",
             {.first = 1, .last = -2}),
    data_row("brpop", -3, waits, bpop<End::back>, "Waits for an element, then does RPOP.",
             {.first = 1, .last = -2}),
    data_row("blmpop", -5, write | blocking, mpop<true>, "Waits for an element, then does LMPOP.",
             {.counted_at = 2}),
    data_row("blmove", 6, waits, lmove<true>, "Waits for an element, then does LMOVE.", two_keys),
    data_row("brpoplpush", 4, waits, rpoplpush<true>, "Waits for an element, then does RPOPLPUSH.",
             two_keys),
    data_row("llen", 2, readonly | fast, llen, "Counts the elements of a list."),
    data_row("lindex", 3, readonly, lindex, "Returns the element at an index."),
    data_row("lset", 4, write, lset, "Replaces the element at an index."),
    data_row("lrange", 4, readonly, lrange, "Returns the elements between two indexes."),
    data_row("ltrim", 4, write, ltrim, "Keeps only the elements between two indexes."),
    data_row("linsert", 5, write, linsert, "Adds an element next to another one."),
    data_row("lrem", 4, write, lrem, "Removes elements that have a given value."),
    data_row("lpos", -3, readonly, lpos, "Finds the indexes of a value in a list."),
};

}  // namespace on_lists
}  // namespace

Group list_commands() {
  return {.name = "list", .commands = on_lists::commands};
}

}  // namespace coterie::redis
