// The workloads whose keys hold siblings, the winner of last write wins, or the members of a set.

#include <algorithm>
#include <cstddef>
#include <limits>
#include <map>

#include <fmt/format.h>

#include "base/text/text.h"
#include "bench/verify/admin.h"
#include "bench/verify/workloads.h"

namespace coterie::bench::verify {
namespace {

constexpr std::uint64_t steps_per_key = 32;
constexpr double old_key_share = 0.1;
/// Every so many values are large, because nodes store and index large records differently.
constexpr Value large_value_period = 31;
constexpr std::size_t large_value_bytes = 6000;
/// A node that keeps sending cursors must not hold a client for ever.
constexpr int pages_most = 100;
constexpr std::uint32_t foreign_key = std::numeric_limits<std::uint32_t>::max();

client::Key key_of(const Area& area, std::uint32_t key) {
  return {area.bucket, fmt::format("{} {}", area.name, key / keys_per_group), std::to_string(key)};
}

std::string tag_text(const Area& area, Value tag) {
  return fmt::format("{} {}", area.name, tag);
}

/// Each group has two tags, so that a write can move a record from one query to another. But in a
/// session, all values have the first tag. A record that its query lacks then has no value.
Value tag_of(const Caller& caller, std::uint32_t key, Value value) {
  return Value{key / keys_per_group} * 2 + (caller.session ? 0 : value % 2);
}

std::string text_of(const Caller& caller, const Area& area, std::uint32_t key, Value value) {
  return fmt::format(R"({{"value":{},"key":{},"{}":"{}"}}{:{}})", value, key, tag_index,
                     tag_text(area, tag_of(caller, key, value)), "",
                     value % large_value_period == 0 ? large_value_bytes : 1);
}

std::vector<Value> values_of(const Caller& caller, const Area& area, std::uint32_t key,
                             const std::vector<client::Sibling>& siblings) {
  std::vector<Value> values;
  if (area.has_sets) {
    const auto members = client::members_of(siblings);
    if (!members) return {foreign_value};
    for (const Bytes& member : *members) {
      values.push_back(whole_number<Value>(member).value_or(foreign_value));
    }
    return values;
  }
  for (const client::Sibling& sibling : siblings) {
    const auto value = whole_number<Value>(cut_at(cut_at(sibling.value, ':').second, ',').first);
    const bool is_intact = value && sibling.value == text_of(caller, area, key, *value);
    values.push_back(is_intact ? *value : foreign_value);
  }
  return values;
}

std::optional<Known> get(Caller& caller, Area& area, std::uint32_t key) {
  std::optional<Known> known;
  caller.record(
      area, {.action = Action::read, .key = key},
      [&] { return caller.sdk.get(key_of(area, key), {.r = area.r, .session = caller.session}); },
      [&](Operation& read, const client::GetResult& result) {
        read.values = values_of(caller, area, key, result.siblings);
        known = Known{&area, key, result.context, read.values};
      });
  return known;
}

client::PutOptions put_options(const Caller& caller, const Area& area, std::uint32_t key) {
  // Only some keys of a session get weak writes, because a change of the ring may lose those.
  const bool is_weak = caller.session && key % keys_per_group == 0;
  return {.w = is_weak ? client::Quorum{1} : area.w, .session = caller.session};
}

/// Replaces or deletes the known values. Returns what the client knows after a put.
std::optional<Known> replace(Caller& caller, const Known& known, Action action) {
  Area& area = *known.area;
  const Value value = ++area.writes;
  const client::Key key = key_of(area, known.key);
  auto request =
      action == Action::remove
          ? client::Write::remove(key, known.context)
          : client::Write::put(key, text_of(caller, area, known.key, value), known.context);
  std::optional<Known> after;
  caller.record(
      area,
      {.action = action,
       .key = known.key,
       .value = value,
       .argument = action == Action::write ? tag_of(caller, known.key, value) : 0,
       .values = known.values},
      [&] { return caller.sdk.write(std::move(request), put_options(caller, area, known.key)); },
      [&](Operation& write, const client::PutResult& result) {
        write.is_weak = result.is_weak;
        if (action == Action::write) after = Known{&area, known.key, result.context, {value}};
      });
  return after;
}

std::optional<Known> put_or_delete(Caller& caller, const Known& known) {
  const bool deletes = !known.values.empty() && caller.random.chance(0.3);
  return replace(caller, known, deletes ? Action::remove : Action::write);
}

/// Adds a new member to a set, or removes a known one.
void change_set(Caller& caller, const Known& known) {
  Area& area = *known.area;
  Operation operation{.action = Action::write, .key = known.key, .value = ++area.writes};
  client::ValueChange change;
  if (known.values.empty() || caller.random.chance(0.5)) {
    change.add_member(std::to_string(operation.value));
  } else {
    operation.action = Action::remove;
    operation.values = {known.values[caller.random.below(known.values.size())]};
    change.remove_member(std::to_string(operation.values[0]));
    if (!caller.session && caller.random.chance(0.5)) change.only_seen(known.context);
  }
  const client::Key key = key_of(area, known.key);
  caller.record(
      area, operation,
      [&] { return caller.sdk.change(key, change, put_options(caller, area, known.key)); },
      [](Operation& write, const client::PutResult& result) {
        write.is_weak = result.is_weak;
        const bool was_absent = !result.outcomes.empty() && result.outcomes[0].number == 0;
        if (write.action == Action::remove && was_absent) write.outcome = Outcome::declined;
      });
}

template <class ReadPage>
Result<std::vector<client::ScanRecord>> all_pages(const ReadPage& read_page) {
  std::vector<client::ScanRecord> records;
  client::Cursor cursor;
  for (int pages = 0; pages < pages_most; ++pages) {
    const auto page = read_page(cursor);
    if (!page) return std::unexpected(page.error());
    records.insert(records.end(), page->records.begin(), page->records.end());
    if (page->is_last) return records;
    cursor = page->next;
  }
  return fail(ErrorCode::too_large, "a few records have taken too many pages");
}

/// Reads the group of `key` by a range, or by a query for one of its tags.
void read_group(Caller& caller, Area& area, std::uint32_t key, Action action) {
  const Value tag = tag_of(caller, key, static_cast<Value>(caller.random.below(2)));
  const Bytes group = key_of(area, key).partition_key;
  const std::uint32_t page_records = caller.random.chance(0.2) ? 2 : 0;
  const client::Query query{.bucket = area.bucket,
                            .index = tag_index,
                            .equal = {tag_text(area, tag)},
                            .partition_key = caller.random.chance(0.3) ? group : Bytes()};
  const auto read_page = [&](const client::Cursor& cursor) {
    if (action == Action::query) {
      return caller.sdk.find(
          query, cursor, {.r = area.r, .page_records = page_records, .session = caller.session});
    }
    return caller.sdk.scan({.bucket = area.bucket, .partition_key = group}, cursor,
                           {.r = area.r, .page_records = page_records, .session = caller.session});
  };
  std::multimap<std::uint32_t, std::vector<Value>> shown;
  const auto note = [&](Operation& whole, const std::vector<client::ScanRecord>& records) {
    for (const client::ScanRecord& record : records) {
      const auto its = whole_number<std::uint32_t>(record.sort_key).value_or(foreign_key);
      whole.values.push_back(its);
      shown.emplace(its, values_of(caller, area, its, record.siblings));
    }
  };
  const std::uint32_t first = key - key % keys_per_group;
  Operation result = caller.record(
      area, {.action = action, .key = first, .argument = action == Action::query ? tag : 0},
      [&] { return all_pages(read_page); }, note);
  if (!result.is_ok()) return;
  const bool shows_all = action == Action::range || static_cast<bool>(caller.session);
  for (std::uint32_t each = first; shows_all && each < first + keys_per_group; ++each) {
    if (!shown.contains(each)) shown.emplace(each, std::vector<Value>());
  }
  result.action = Action::result;
  for (auto& [its, values] : shown) {
    result.key = its;
    result.values = std::move(values);
    caller.recorder.add(result);
  }
}

/// Leaves the client's session on the shelf as a token, and takes the one that was there, or
/// sometimes a new one.
void exchange_session(Caller& caller) {
  SessionShelf& shelf = caller.shelf;
  const std::scoped_lock lock(shelf.mutex);
  const std::string token =
      std::exchange(shelf.token, caller.session ? caller.session.token() : "");
  std::swap(shelf.number, caller.number);
  if (token.empty() || caller.random.chance(0.05)) {
    caller.session = client::Session::begin();
    caller.number = ++shelf.sessions;
    return;
  }
  // A session that loses its token reads as a new one would, and the check then reports that.
  caller.session = client::Session::resume(token).value_or(client::Session::begin());
}

}  // namespace

std::uint32_t draw_key(Caller& caller, Area& area, std::uint32_t width) {
  const std::uint64_t first = area.steps++ / steps_per_key;
  const bool is_old = caller.random.chance(old_key_share);
  return static_cast<std::uint32_t>(is_old ? caller.random.below(first + width)
                                           : first + caller.random.below(width));
}

bool read_record(Caller& caller, Area& area, std::uint32_t key) {
  return get(caller, area, key).has_value();
}

void siblings_step(Caller& caller, Area& area) {
  const std::uint32_t key = draw_key(caller, area, 12);
  if (caller.random.chance(0.1)) return read_group(caller, area, key, Action::range);
  auto known = caller.random.chance(0.1) ? Known{&area, key} : get(caller, area, key);
  // An old context makes siblings, and may come from before a purge.
  if (caller.random.chance(0.2)) std::swap(known, caller.kept);
  if (!known || caller.random.chance(0.3)) return;
  auto after = put_or_delete(caller, *known);
  if (caller.random.chance(0.1)) caller.kept = std::move(after);
}

void sets_step(Caller& caller, Area& area) {
  const auto known = get(caller, area, draw_key(caller, area, 6));
  if (known && caller.random.chance(0.7)) change_set(caller, *known);
}

void sessions_step(Caller& caller, Area& area) {
  if (!caller.session || caller.random.chance(0.2)) exchange_session(caller);
  const std::uint32_t key = draw_key(caller, area, 6);
  const auto known = caller.random.chance(0.2) ? Known{&area, key} : get(caller, area, key);
  if (known && caller.random.chance(0.6)) {
    if (area.has_sets) {
      change_set(caller, *known);
    } else if (area.is_last_write_wins && caller.random.chance(0.5)) {
      // Without a context, only the session can order this write after what it has seen.
      replace(caller, {&area, key}, Action::write);
    } else {
      put_or_delete(caller, *known);
    }
  }
  if (caller.random.chance(0.1)) exchange_session(caller);
  if (caller.random.chance(0.6)) {
    get(caller, area, key);
  } else {
    const bool asks_index = !area.has_sets && caller.random.chance(0.5);
    read_group(caller, area, key, asks_index ? Action::query : Action::range);
  }
}

void indexes_step(Caller& caller, Area& area) {
  const std::uint32_t key = draw_key(caller, area, 16);
  if (caller.random.chance(0.5)) {
    const auto known = caller.random.chance(0.1) ? Known{&area, key} : get(caller, area, key);
    if (known) put_or_delete(caller, *known);
  }
  read_group(caller, area, key, Action::query);
}

void staleness_step(Caller& caller, Area& area) {
  const auto known = get(caller, area, draw_key(caller, area, 4));
  if (known && caller.random.chance(0.4)) replace(caller, *known, Action::write);
}

}  // namespace coterie::bench::verify
