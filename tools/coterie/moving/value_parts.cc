#include "tools/coterie/moving/value_parts.h"

#include <algorithm>
#include <charconv>
#include <map>
#include <string>
#include <utility>

#include "base/limits/redis_limits.h"

namespace coterie::tool {
namespace {

using redis::DumpedStream;
using redis::StreamId;

StreamId stream_id_in(const Answer& answer) {
  StreamId id;
  const char* end = answer.text.data() + answer.text.size();
  const char* dash = std::from_chars(answer.text.data(), end, id.ms).ptr;
  if (dash != end) std::from_chars(dash + 1, end, id.sequence);
  return id;
}

/// Keeps the first error. After an error, all answers are empty, which ends each loop.
class PartReader {
 public:
  PartReader(Server& server, Bytes key) : server_(server), key_(std::move(key)) {}

  Result<std::optional<redis::Dumped>> read() {
    const Bytes type = ask({"TYPE", key_}).text;
    redis::Dumped out;
    if (type == "string") {
      if (auto whole = text()) out.items.push_back(*std::move(whole));
    } else if (type == "list") {
      out = list();
    } else if (type == "set") {
      out = members(redis::Type::set, "SSCAN");
    } else if (type == "hash") {
      out = members(redis::Type::hash, "HSCAN");
    } else if (type == "zset") {
      out = members(redis::Type::sorted_set, "ZSCAN");
    } else if (type == "stream") {
      out = {.type = redis::Type::stream, .stream = stream()};
    }
    if (error_) return std::unexpected(*error_);
    if (out.items.empty() && type != "stream") return std::nullopt;
    return out;
  }

 private:
  Answer ask(const Words& command) {
    if (error_) return {};
    auto answer = server_.ask(command);
    if (answer && !answer->is_error()) return *std::move(answer);
    error_ = answer ? Error{.code = ErrorCode::refused, .message = answer->text} : answer.error();
    return {};
  }

  /// `command` makes a command that asks for so many items. If they are too large for one answer,
  /// fewer are asked for.
  Answer ask_page(const std::function<Words(std::size_t)>& command) {
    for (bool may_shrink = !error_;; page_items_ /= 8) {
      Answer page = ask(command(page_items_));
      may_shrink = may_shrink && error_ && error_->code == ErrorCode::refused && page_items_ > 1;
      if (!may_shrink) return page;
      error_.reset();
    }
  }

  std::optional<Bytes> text() {
    Answer value = ask({"GET", key_});
    if (value.kind == Answer::Kind::value && !error_) return std::move(value.text);
    if (!error_ || error_->code != ErrorCode::refused) return std::nullopt;
    error_.reset();
    constexpr std::size_t step = limits::redis_moved_part_bytes;
    Bytes whole;
    for (std::size_t at = 0; whole.size() == at; at += step) {
      whole += ask({"GETRANGE", key_, std::to_string(at), std::to_string(at + step - 1)}).text;
    }
    if (whole.empty()) return std::nullopt;
    return whole;
  }

  redis::Dumped list() {
    redis::Dumped out{.type = redis::Type::list};
    for (;;) {
      const std::size_t first = out.items.size();
      Answer page = ask_page([&](std::size_t count) {
        return Words{"LRANGE", key_, std::to_string(first), std::to_string(first + count - 1)};
      });
      for (Answer& item : page.items) out.items.push_back(std::move(item.text));
      if (page.items.size() < page_items_) return out;
    }
  }

  redis::Dumped members(redis::Type type, const char* scan) {
    redis::Dumped out{.type = type};
    Bytes cursor = "0";
    do {
      const Answer page = ask_page([&](std::size_t count) {
        return Words{scan, key_, cursor, "COUNT", std::to_string(count)};
      });
      for (std::size_t i = 0; i < page[1].items.size(); ++i) {
        const Bytes& item = page[1][i].text;
        if (type == redis::Type::sorted_set && i % 2 == 1) {
          std::from_chars(item.data(), item.data() + item.size(), out.scores.emplace_back());
        } else if (type != redis::Type::hash) {
          out.items.push_back(item);
        }
      }
      if (type == redis::Type::hash) add_fields(page[1], out);
      cursor = page[0].text;
    } while (cursor != "0" && !error_);
    return out;
  }

  /// Takes the names and values of a page of HSCAN, and asks when these fields expire.
  void add_fields(const Answer& pairs, redis::Dumped& hash) {
    const std::size_t count = pairs.items.size() / 2;
    if (count == 0 || error_) return;
    Words command = {"HPEXPIRETIME", key_, "FIELDS", std::to_string(count)};
    for (std::size_t i = 0; i < count; ++i) command.push_back(pairs[2 * i].text);
    const Answer times = ask(command);
    // A node of an earlier release has no fields that expire.
    if (error_ && error_->message.starts_with("ERR unknown command")) error_.reset();
    for (std::size_t i = 0; i < count; ++i) {
      constexpr std::int64_t is_gone = -2;
      if (times[i].number == is_gone) continue;
      const auto time_ms = static_cast<std::uint64_t>(std::max<std::int64_t>(times[i].number, 0));
      hash.add_field({pairs[2 * i].text, pairs[2 * i + 1].text, time_ms});
    }
  }

  DumpedStream stream() {
    // The groups come first, so that they do not get ahead of the entries while clients work.
    DumpedStream out;
    const Answer groups = ask({"XINFO", "GROUPS", key_});
    for (const Answer& each : groups.items) out.groups.push_back(group(each));
    const Answer state = ask({"XINFO", "STREAM", key_});
    out.last = stream_id_in(state.field("last-generated-id"));
    out.last_deleted = stream_id_in(state.field("max-deleted-entry-id"));
    out.added = static_cast<std::uint64_t>(state.field("entries-added").number);
    for (StreamId after; after < out.last; after = out.entries.back().id) {
      const Answer page = ask_page([&](std::size_t count) {
        return Words{"XRANGE",          key_,    to_text(after.next()),
                     to_text(out.last), "COUNT", std::to_string(count)};
      });
      if (page.items.empty()) break;
      for (const Answer& entry : page.items) {
        out.entries.push_back({.id = stream_id_in(entry[0])});
        for (const Answer& word : entry[1].items) out.entries.back().fields.push_back(word.text);
      }
    }
    return out;
  }

  DumpedStream::Group group(const Answer& facts) {
    const Answer& read = facts.field("entries-read");
    DumpedStream::Group out{.name = facts.field("name").text,
                            .last = stream_id_in(facts.field("last-delivered-id")),
                            .read = read.kind == Answer::Kind::value ? read.number : -1};
    const auto time_of = [](const Answer& idle) {
      return wall_ms() - static_cast<std::uint64_t>(idle.number);
    };
    std::map<Bytes, DumpedStream::Consumer> consumers;
    const Answer listed = ask({"XINFO", "CONSUMERS", key_, out.name});
    for (const Answer& each : listed.items) {
      consumers[each.field("name").text].seen_ms = time_of(each.field("idle"));
    }
    for (StreamId after; after < StreamId::max();) {
      const Answer page = ask_page([&](std::size_t count) {
        return Words{"XPENDING", key_, out.name, to_text(after.next()), "+", std::to_string(count)};
      });
      if (page.items.empty()) break;
      for (const Answer& each : page.items) {
        after = stream_id_in(each[0]);
        consumers[each[1].text].pending.push_back(
            {after, time_of(each[2]), static_cast<std::uint64_t>(each[3].number)});
      }
    }
    for (auto& [name, consumer] : consumers) {
      consumer.name = name;
      out.consumers.push_back(std::move(consumer));
    }
    return out;
  }

  Server& server_;
  Bytes key_;
  std::size_t page_items_ = 4096;  // a power of 8
  std::optional<Error> error_;
};

}  // namespace

Result<std::optional<redis::Dumped>> read_in_parts(Server& server, const Bytes& key) {
  return PartReader(server, key).read();
}

}  // namespace coterie::tool
