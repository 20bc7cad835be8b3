#include "bench/verify/eventual_requests.h"

#include <cstddef>
#include <limits>
#include <map>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <fmt/format.h>

#include "base/text/text.h"
#include "bench/verify/admin.h"

namespace coterie::bench::verify {
namespace {

/// Every so many values are large, because nodes store and index large records differently.
constexpr Value large_value_period = 31;
constexpr std::size_t large_value_bytes = 6000;
/// A node that keeps sending cursors must not hold a client for ever.
constexpr int pages_most = 100;
constexpr std::uint32_t foreign_key = std::numeric_limits<std::uint32_t>::max();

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

client::Quorum quorum_of(Reach reach, client::Quorum usual) {
  if (reach == Reach::usual) return usual;
  return reach == Reach::one ? client::Quorum{1} : client::Quorum{client::Quorum::all};
}

client::PutOptions put_options(const Caller& caller, const Known& known, WriteManner manner) {
  // Only some keys of a session get weak writes, because a change of the ring may lose those.
  const bool is_weak = caller.session && known.key % keys_per_group == 0;
  return {
      .w = quorum_of(is_weak ? Reach::one : manner.reach, known.area->w),
      .r = manner.reads_one_owner && known.area->has_sets ? client::Quorum{1} : client::Quorum{},
      .session = caller.session};
}

Result<client::PutResult> send_without_context(HttpClient& http, const Area& /*area*/,
                                               const client::Write& write,
                                               const client::PutOptions& options) {
  return http.write_without_context(write, options);
}

Result<client::PutResult> send_without_context(client::Client& sdk, const Area& area,
                                               const client::Write& write,
                                               const client::PutOptions& options) {
  if (area.has_sets) return sdk.change(write.key, client::ValueChange().remove_key(), options);
  return sdk.write(write, options);
}

/// Adds a new member to a set, or removes a known one.
void change_set(Caller& caller, const Known& known, Action action, WriteManner manner) {
  Area& area = *known.area;
  Operation operation{
      .action = action, .reach = manner.reach, .key = known.key, .value = ++area.writes};
  client::ValueChange change;
  if (action == Action::write) {
    change.add_member(std::to_string(operation.value));
  } else {
    operation.values = {known.values[caller.random.below(known.values.size())]};
    change.remove_member(std::to_string(operation.values[0]));
    if (!caller.session && caller.random.chance(0.5)) change.only_seen(known.context);
  }
  const client::Key key = key_of(area, known.key);
  caller.record(
      area, operation,
      [&](auto& port) { return port.change(key, change, put_options(caller, known, manner)); },
      [](Operation& write, const client::PutResult& result) {
        write.is_weak = result.is_weak;
        const bool was_absent = !result.outcomes.empty() && result.outcomes[0].number == 0;
        if (write.action == Action::remove && was_absent) write.outcome = Outcome::declined;
      });
}

template <class Port, class ReadPage>
Result<std::vector<client::ScanRecord>> all_pages(Caller& caller, Port& port,
                                                  const ReadPage& read_page) {
  std::vector<client::ScanRecord> records;
  client::Cursor cursor;
  for (int pages = 0; pages < pages_most; ++pages) {
    const auto page = read_page(port, cursor);
    caller.take_token();
    if (!page) return std::unexpected(page.error());
    records.insert(records.end(), page->records.begin(), page->records.end());
    if (page->is_last) return records;
    cursor = page->next;
  }
  return fail(ErrorCode::too_large, "a few records have taken too many pages");
}

}  // namespace

client::Key key_of(const Area& area, std::uint32_t key) {
  return {area.bucket, fmt::format("{} {}", area.name, key / keys_per_group), std::to_string(key)};
}

bool can_omit_context(const Caller& caller, const Area& area, Action action) {
  if (area.has_sets) return action == Action::remove;
  return area.is_last_write_wins || std::holds_alternative<HttpClient>(caller.port);
}

std::optional<Known> read_key(Caller& caller, Area& area, std::uint32_t key, Reach reach) {
  std::optional<Known> known;
  const client::GetOptions options{.r = quorum_of(reach, area.r), .session = caller.session};
  caller.record(
      area, {.action = Action::read, .reach = reach, .key = key},
      [&](auto& port) { return port.get(key_of(area, key), options); },
      [&](Operation& read, const client::GetResult& result) {
        read.values = values_of(caller, area, key, result.siblings);
        known = Known{&area, key, result.context, read.values};
      });
  return known;
}

std::optional<Known> write_key(Caller& caller, const Known& known, Action action,
                               WriteManner manner) {
  Area& area = *known.area;
  if (area.has_sets && !manner.lacks_context) {
    change_set(caller, known, action, manner);
    return std::nullopt;
  }
  const Value value = ++area.writes;
  const client::Key key = key_of(area, known.key);
  const auto request =
      action == Action::remove
          ? client::Write::remove(key, known.context)
          : client::Write::put(key, text_of(caller, area, known.key, value), known.context);
  const client::PutOptions options = put_options(caller, known, manner);
  std::optional<Known> after;
  caller.record(
      area,
      {.action = action,
       .lacks_context = manner.lacks_context,
       .reach = manner.reach,
       .key = known.key,
       .value = value,
       .argument = action == Action::write ? tag_of(caller, known.key, value) : 0,
       .values = known.values},
      [&](auto& port) {
        return manner.lacks_context ? send_without_context(port, area, request, options)
                                    : port.write(request, options);
      },
      [&](Operation& write, const client::PutResult& result) {
        write.is_weak = result.is_weak;
        if (action == Action::write) after = Known{&area, known.key, result.context, {value}};
      });
  return after;
}

void write_in_transaction(Caller& caller, const Known& known, Action action) {
  Area& area = *known.area;
  const Value value = ++area.writes;
  const client::Key key = key_of(area, known.key);
  auto change = action == Action::remove
                    ? client::Change::remove(key.sort_key)
                    : client::Change::put(key.sort_key, text_of(caller, area, known.key, value));
  change.condition =
      known.values.empty()
          ? client::Condition::absent()
          : client::Condition::value(text_of(caller, area, known.key, known.values[0]));
  // If the transaction commits at its other key, the record is still locked after the answer.
  const client::Transaction transaction{
      .bucket = area.bucket,
      .steps = {{key.partition_key, std::move(change)},
                {fmt::format("{} stock {}", area.name, caller.random.below(64)),
                 client::Change::add("", 1)}}};
  caller.record(
      area,
      {.action = action,
       .key = known.key,
       .value = value,
       .argument = action == Action::write ? tag_of(caller, known.key, value) : 1,
       .values = known.values},
      [&](auto& port) { return port.transact(transaction); },
      [](Operation& write, const client::Applied& result) {
        if (!result.is_applied) write.outcome = Outcome::declined;
      });
}

void read_group(Caller& caller, Area& area, std::uint32_t key, Action action) {
  const Value tag = tag_of(caller, key, static_cast<Value>(caller.random.below(2)));
  const Bytes group = key_of(area, key).partition_key;
  const std::uint32_t page_records = caller.random.chance(0.2) ? 2 : 0;
  const client::Query query{.bucket = area.bucket,
                            .index = tag_index,
                            .equal = {tag_text(area, tag)},
                            .partition_key = caller.random.chance(0.3) ? group : Bytes()};
  const auto read_page = [&](auto& port, const client::Cursor& cursor) {
    if (action == Action::query) {
      return port.find(query, cursor,
                       {.r = area.r, .page_records = page_records, .session = caller.session});
    }
    return port.scan({.bucket = area.bucket, .partition_key = group}, cursor,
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
      [&](auto& port) { return all_pages(caller, port, read_page); }, note);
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

bool delete_group(Caller& caller, Area& area, std::uint32_t key, Reach reach) {
  const client::Range range{.bucket = area.bucket,
                            .partition_key = key_of(area, key).partition_key};
  const auto send = [&](auto& port) -> Result<client::RemovedRange> {
    auto removed = port.remove_range(range, {.w = quorum_of(reach, area.w)});
    if (!removed || removed->is_done) return removed;
    return fail(ErrorCode::unknown_outcome, "the node has deleted only a part of the range");
  };
  const Operation operation{.action = Action::remove_range,
                            .reach = reach,
                            .key = key - key % keys_per_group,
                            .value = ++area.writes};
  return caller.record(area, operation, send, [](Operation&, const client::RemovedRange&) {})
      .is_ok();
}

}  // namespace coterie::bench::verify
