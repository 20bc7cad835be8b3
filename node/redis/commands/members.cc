#include "node/redis/commands/members.h"

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <cstdlib>
#include <limits>
#include <set>
#include <string>

#include "base/codec.h"
#include "base/hash.h"
#include "base/redis_limits.h"
#include "node/redis/commands/arguments.h"
#include "node/redis/commands/sorted_set.h"
#include "node/redis/formats/glob.h"
#include "node/redis/formats/numbers.h"

namespace coterie::redis {
namespace {

std::uint64_t read_member_cursor(Invocation& call) {
  const Bytes text(call.words[2]);
  char* end = nullptr;
  errno = 0;
  const std::uint64_t cursor = std::strtoull(text.c_str(), &end, 10);
  if (errno == ERANGE || *end != '\0' || std::isspace(static_cast<unsigned char>(text[0])) != 0) {
    call.fail("ERR invalid cursor");
  }
  return cursor;
}

/// Parses the count argument of SRANDMEMBER, HRANDFIELD or ZRANDMEMBER, and validates the option
/// that follows it.
std::int64_t read_random_count(Invocation& call, Type type) {
  const std::size_t words = call.words.size();
  if (type == Type::set && words > 3) call.fail(syntax_error);
  const std::int64_t count = call.integer(2);
  if (count == std::numeric_limits<std::int64_t>::min()) {
    call.fail(
        "ERR value is out of range, value must between -9223372036854775807 and "
        "9223372036854775807");
  }
  if (words == 3) return count;
  if (words > 4 || !call.is(3, type == Type::hash ? "withvalues" : "withscores")) {
    call.fail(syntax_error);
  }
  if (magnitude(count) >= 1ULL << 62) call.fail("ERR value is out of range");
  return count;
}

/// Chooses members at random. A member may be chosen several times.
std::vector<Members::Entry> draw_members(Invocation& call, const Members& members,
                                         std::size_t count) {
  const std::size_t size = members.size();
  if (size == 0) return {};
  if (count > limits::redis_random_elements) {
    call.fail("ERR value is out of range, the count must not be below -" +
              std::to_string(limits::redis_random_elements));
    return {};
  }
  std::vector<Members::Entry> chosen(count);
  for (auto& member : chosen) member = members.at(call.random.below(size));
  return chosen;
}

}  // namespace

std::optional<Members> Members::open(Invocation& call, BytesView key, Type type) {
  auto elements = call.open(key, type);
  if (!elements) return std::nullopt;
  return Members(std::move(*elements), type);
}

Members::Entry Members::at(std::size_t index) const {
  const auto element = elements_.at(index);
  ByteReader key(element.key);
  return {.cursor = key.u64_sorted(), .name = key.raw(key.left()), .value = element.value};
}

std::size_t Members::position(std::uint64_t cursor) const {
  Bytes key;
  ByteWriter(key).u64_sorted(std::min<std::uint64_t>(cursor, 1ULL << member_cursor_bits));
  return elements_.position(key);
}

std::vector<Members::Entry> Members::sample(std::size_t count, Random& random) const {
  const std::size_t all = size();
  // Floyd's sampling algorithm picks distinct indexes with only one random number per index.
  std::set<std::size_t> indexes;
  for (std::size_t last = all - std::min(count, all); last < all; ++last) {
    if (!indexes.insert(random.below(last + 1)).second) indexes.insert(last);
  }
  std::vector<Entry> chosen;
  for (const std::size_t index : indexes) chosen.push_back(at(index));
  return chosen;
}

void count_members(Invocation& call, Type type) {
  const auto members = Members::open(call, call.words[1], type);
  if (members) call.reply.count(members->size());
}

void has_member(Invocation& call, Type type) {
  const auto members = Members::open(call, call.words[1], type);
  if (members) call.reply.integer(members->find(call.words[2]) ? 1 : 0);
}

void remove_members(Invocation& call, Type type) {
  auto members = Members::open(call, call.words[1], type);
  if (!members) return;
  std::int64_t removed = 0;
  for (const BytesView name : call.words.subspan(2)) removed += members->remove(name) ? 1 : 0;
  if (removed > 0 && type == Type::hash)
    call.notify_removal(EventClass::hash, "hdel", call.words[1]);
  if (removed > 0 && type == Type::set) call.notify_removal(EventClass::set, "srem", call.words[1]);
  call.reply.integer(removed);
}

void scan_members(Invocation& call, Type type) {
  const std::uint64_t cursor = read_member_cursor(call);
  const auto members = Members::open(call, call.words[1], type);
  if (!members) return;
  const std::size_t size = members->size();
  std::size_t count = 10;
  BytesView pattern = "*";
  // Parse the MATCH and COUNT options. Like Redis, ignore them if the key does not exist.
  for (std::size_t i = 3; i < call.words.size() && size != 0; i += 2) {
    if (call.has_value(i, "match")) {
      pattern = call.words[i + 1];
    } else if (call.has_value(i, "count") && call.integer(i + 1) > 0) {
      count = std::min(magnitude(call.integer(i + 1)), limits::redis_scan_elements);
    } else {
      return call.fail(syntax_error);
    }
  }
  const std::size_t first = members->position(cursor);
  // A cursor is a hash of a member's name, so a scan cannot resume between members with equal
  // hashes. Return all such members in the same reply.
  const std::size_t end =
      first + count >= size ? size : members->position(members->at(first + count - 1).cursor + 1);
  std::vector<Members::Entry> found;
  for (std::size_t i = first; i < std::min(end, size); ++i) {
    const Members::Entry member = members->at(i);
    if (matches(pattern, member.name)) found.push_back(member);
  }
  call.reply.array(2);
  call.reply.bulk(std::to_string(end < size ? members->at(end).cursor : 0));
  call.reply.array(found.size() * (type == Type::set ? 1 : 2));
  for (const auto& member : found) {
    call.reply.bulk(member.name);
    if (type == Type::hash) call.reply.bulk(member.value);
    if (type == Type::sorted_set) call.reply.bulk(print_number(decode_score(member.value)));
  }
}

void random_members(Invocation& call, Type type) {
  const bool has_count = call.words.size() > 2;
  const bool with_values = call.words.size() > 3;
  const std::int64_t count = has_count ? read_random_count(call, type) : 1;
  const auto members = Members::open(call, call.words[1], type);
  if (!members) return;
  const auto chosen = count < 0 ? draw_members(call, *members, magnitude(count))
                                : members->sample(magnitude(count), call.random);
  if (!has_count) return chosen.empty() ? call.reply.null() : call.reply.bulk(chosen[0].name);
  std::size_t bytes = 0;
  for (const auto& each : chosen) bytes += each.name.size() + (with_values ? each.value.size() : 0);
  check_answer_size(call, bytes);
  if (call.has_failed) return;
  const bool has_pairs = with_values && call.reply.version() == Version::resp3;
  call.reply.array(chosen.size() * (with_values && !has_pairs ? 2 : 1));
  for (const auto& each : chosen) {
    if (has_pairs) call.reply.array(2);
    call.reply.bulk(each.name);
    if (!with_values) continue;
    type == Type::hash ? call.reply.bulk(each.value) : call.reply.number(decode_score(each.value));
  }
}

}  // namespace coterie::redis
