#include "node/ports/redis/commands/members.h"

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <cstdlib>
#include <limits>
#include <set>
#include <string>

#include "base/codec.h"
#include "base/hash.h"
#include "base/limits/redis_limits.h"
#include "node/ports/redis/commands/arguments.h"
#include "node/ports/redis/commands/hash.h"
#include "node/ports/redis/commands/sorted_set.h"
#include "node/ports/redis/formats/glob.h"
#include "node/ports/redis/formats/numbers.h"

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

/// Chooses `count` different indexes below `size`, or all of them. The result is sorted.
std::vector<std::size_t> sample_indexes(std::size_t size, std::size_t count, Random& random) {
  if (count > size / 128) {
    std::vector<std::size_t> indexes;
    for (std::size_t index = 0; index < size; ++index) {
      if (random.below(size - index) < count - indexes.size()) indexes.push_back(index);
    }
    return indexes;
  }
  // Floyd's sampling algorithm picks distinct indexes with only one random number per index.
  std::set<std::size_t> indexes;
  for (std::size_t last = size - std::min(count, size); last < size; ++last) {
    if (!indexes.insert(random.below(last + 1)).second) indexes.insert(last);
  }
  return {indexes.begin(), indexes.end()};
}

/// Chooses indexes below `size` at random. If `count` is negative, they may repeat.
std::vector<std::size_t> draw_indexes(Invocation& call, std::size_t size, std::int64_t count) {
  if (size == 0) return {};
  if (count >= 0) return sample_indexes(size, magnitude(count), call.random);
  if (magnitude(count) > limits::redis_random_elements) {
    call.fail("ERR value is out of range, the count must not be below -" +
              std::to_string(limits::redis_random_elements));
    return {};
  }
  std::vector<std::size_t> indexes(magnitude(count));
  for (std::size_t& index : indexes) index = call.random.below(size);
  return indexes;
}

void add_member_at(const Members& members, std::size_t index, std::vector<Members::Entry>& out) {
  out.push_back(members.at(index));
}

void add_member_at(const Hash& hash, std::size_t index, std::vector<Members::Entry>& out) {
  if (const auto field = hash.at(index))
    out.push_back({.name = field->name, .value = field->value});
}

/// Calls `use` with the Hash or the Members at the command's key, unless the command fails.
void use_members(Invocation& call, Type type, const auto& use) {
  if (type == Type::hash) {
    if (auto hash = Hash::open(call, call.words[1])) use(*hash);
  } else if (auto members = Members::open(call, call.words[1], type)) {
    use(*members);
  }
}

struct MemberSearch {
  std::size_t count = 10;
  BytesView pattern = "*";
  bool wants_values = true;
};

MemberSearch read_member_search(Invocation& call, Type type) {
  MemberSearch search;
  for (std::size_t i = 3; i < call.words.size(); ++i) {
    if (call.has_value(i, "match")) {
      search.pattern = call.words[++i];
    } else if (call.has_value(i, "count") && call.integer(i + 1) > 0) {
      search.count = std::min(magnitude(call.integer(++i)), limits::redis_scan_elements);
    } else if (call.is(i, "novalues")) {
      if (type != Type::hash) call.fail("ERR NOVALUES option can only be used in HSCAN");
      search.wants_values = false;
    } else if (call.is(i, "noscores")) {
      if (type != Type::sorted_set) call.fail("ERR NOSCORES option can only be used in ZSCAN");
      search.wants_values = false;
    } else {
      call.fail(syntax_error);
    }
  }
  return search;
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

std::vector<std::size_t> stored_order(std::span<const BytesView> names) {
  std::vector<std::pair<std::uint64_t, std::size_t>> hashed;
  hashed.reserve(names.size());
  for (const BytesView name : names) hashed.emplace_back(hash64(name), hashed.size());
  std::sort(hashed.begin(), hashed.end());
  std::vector<std::size_t> order;
  order.reserve(names.size());
  for (const auto& [hash, index] : hashed) order.push_back(index);
  return order;
}

void Members::fill(std::span<const BytesView> names) {
  Elements::Filler filler(elements_);
  for (const std::size_t index : stored_order(names)) filler.add(member_key(names[index]), {});
}

Members::Page Members::scan(std::uint64_t cursor, std::size_t count) const {
  return scan_elements(elements_, {}, cursor, count);
}

std::vector<Members::Entry> Members::sample(std::size_t count, Random& random) const {
  if (!has_room_for(std::min(count, size()))) return {};
  const auto indexes = sample_indexes(size(), count, random);
  want_each(indexes);
  std::vector<Entry> chosen;
  for (std::size_t i = 0; i < indexes.size() && size() > 0; ++i) chosen.push_back(at(indexes[i]));
  return chosen;
}

Members::Page scan_elements(const Elements& elements, BytesView mark, std::uint64_t cursor,
                            std::size_t count) {
  constexpr std::uint64_t cursor_end = 1ULL << member_cursor_bits;
  const auto position = [&](std::uint64_t from) {
    Bytes key(mark);
    ByteWriter(key).u64_sorted(std::min(from, cursor_end));
    return elements.position(key);
  };
  Members::Page page;
  for (std::size_t i = position(cursor), end = position(cursor_end); i < end; ++i) {
    const Elements::Element element = elements.at(i);
    ByteReader key(element.key);
    key.raw(mark.size());
    const Members::Entry entry{key.u64_sorted(), key.raw(key.left()), element.value};
    if (!key.ok()) break;  // a page is missing
    // A cursor is a hash of a member's name, so a scan cannot resume between members with equal
    // hashes. Return all such members in the same reply.
    if (page.entries.size() >= count && entry.cursor != page.entries.back().cursor) {
      page.next = entry.cursor;
      break;
    }
    page.entries.push_back(entry);
  }
  return page;
}

void count_members(Invocation& call, Type type) {
  use_members(call, type, [&](const auto& members) { call.reply.count(members.size()); });
}

void has_member(Invocation& call, Type type) {
  use_members(call, type, [&](const auto& members) {
    call.reply.integer(members.find(call.words[2]) ? 1 : 0);
  });
}

void remove_members(Invocation& call, Type type) {
  std::int64_t removed = 0;
  use_members(call, type, [&](auto& members) {
    for (const BytesView name : call.words.subspan(2)) removed += members.remove(name) ? 1 : 0;
  });
  if (call.has_failed) return;
  if (removed > 0 && type == Type::hash)
    call.notify_removal(EventClass::hash, "hdel", call.words[1]);
  if (removed > 0 && type == Type::set) call.notify_removal(EventClass::set, "srem", call.words[1]);
  call.reply.integer(removed);
}

void scan_members(Invocation& call, Type type) {
  const std::uint64_t cursor = read_member_cursor(call);
  MemberSearch search;
  Members::Page page;
  use_members(call, type, [&](const auto& members) {
    // Like Redis, ignore the options if the key does not exist.
    if (members.size() == 0) return;
    search = read_member_search(call, type);
    page = members.scan(cursor, search.count);
  });
  if (call.has_failed) return;
  std::erase_if(page.entries,
                [&](const auto& each) { return !matches(search.pattern, each.name); });
  const bool with_values = search.wants_values && type != Type::set;
  call.reply.array(2);
  call.reply.bulk(std::to_string(page.next));
  call.reply.array(page.entries.size() * (with_values ? 2 : 1));
  for (const auto& member : page.entries) {
    call.reply.bulk(member.name);
    if (!with_values) continue;
    type == Type::hash ? call.reply.bulk(member.value)
                       : call.reply.bulk(print_number(decode_score(member.value)));
  }
}

void random_members(Invocation& call, Type type) {
  const bool has_count = call.words.size() > 2;
  const bool with_values = call.words.size() > 3;
  const std::int64_t count = has_count ? read_random_count(call, type) : 1;
  std::vector<Members::Entry> chosen;
  use_members(call, type, [&](const auto& members) {
    if (count > 0 && !members.has_room_for(std::min(magnitude(count), members.size()))) return;
    const auto indexes = draw_indexes(call, members.size(), count);
    auto ascending = indexes;
    if (count < 0) std::ranges::sort(ascending);
    members.want_each(ascending);
    if (members.size() == 0) return;
    for (const std::size_t index : indexes) add_member_at(members, index, chosen);
  });
  if (call.has_failed) return;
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
