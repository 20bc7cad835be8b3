#include "client/tool/moving/server_keys.h"

#include <algorithm>
#include <cinttypes>
#include <cstdio>
#include <string>
#include <utility>

#include "base/limits.h"
#include "base/redis_limits.h"
#include "client/tool/moving/value_parts.h"

namespace coterie::tool {
namespace {

/// Reads lines such as "db0:keys=12,expires=0".
KeyCounts counts_in_info(const Bytes& info) {
  KeyCounts out;
  for (auto at = info.find("\ndb"); at != Bytes::npos; at = info.find("\ndb", at + 1)) {
    std::uint32_t database = 0;
    std::uint64_t keys = 0;
    if (std::sscanf(&info[at], " db%9" SCNu32 ":keys=%19" SCNu64, &database, &keys) == 2) {
      out[database] = keys;
    }
  }
  return out;
}

}  // namespace

Result<KeyCounts> ServerKeys::survey() {
  const auto info = server_.ask({"INFO"});
  if (!info) return std::unexpected(info.error());
  is_coterie_ = info->text.contains("coterie_version:");
  is_cluster_node_ = !is_coterie_ && info->text.contains("cluster_enabled:1");
  if (!is_coterie_ && info->text.contains("# Keyspace")) return counts_in_info(info->text);
  return try_databases();
}

Result<KeyCounts> ServerKeys::try_databases() {
  // The numbers of Coterie may have gaps, and Redis may have more than its usual 16 databases.
  constexpr std::uint32_t usual_databases = 16;
  KeyCounts out;
  for (std::uint32_t database = 0; database < limits::buckets; ++database) {
    if (const auto chosen = server_.select(database); !chosen) {
      if (chosen.error().code != ErrorCode::unknown_bucket) return std::unexpected(chosen.error());
      if (database >= usual_databases) break;
      continue;
    }
    const auto some = server_.ask({"RANDOMKEY"});
    if (!some) return std::unexpected(some.error());
    if (some->kind != Answer::Kind::null) out[database] = 0;
  }
  return out;
}

Result<std::optional<redis::Saved>> ServerKeys::next() {
  if (!std::exchange(has_libraries_, true)) {
    if (auto good = fetch_libraries(); !good) return std::unexpected(good.error());
  }
  while (!fetched_.empty() || !databases_.empty()) {
    if (fetched_.empty()) {
      if (auto good = fetch_page(); !good) return std::unexpected(good.error());
      continue;
    }
    Fetched first = std::move(fetched_.front());
    fetched_.pop_front();
    const auto exists = first.saved.is_library ? true : decode(first);
    if (!exists) return std::unexpected(exists.error());
    if (*exists) return std::move(first.saved);
  }
  return std::nullopt;
}

Result<void> ServerKeys::fetch_libraries() {
  const auto all = server_.ask({"FUNCTION", "LIST", "WITHCODE"});
  if (!all) return std::unexpected(all.error());
  // A server that has no functions answers with an error, which has no items.
  for (const Answer& library : all->items) {
    fetched_.push_back({{.is_library = true, .key = library.field("library_code").text}});
  }
  return {};
}

Result<void> ServerKeys::fetch_page() {
  if (cursor_ == "0") {
    seen_.clear();
    knows_expiry_times_ = true;
    if (auto good = server_.select(databases_.front()); !good) return good;
  }
  const auto page = server_.ask({"SCAN", cursor_, "COUNT", std::to_string(batch_)});
  if (!page) return std::unexpected(page.error());
  if (page->items.size() != 2) {
    return fail(ErrorCode::refused, "cannot list the keys of database " +
                                        std::to_string(databases_.front()) + ": " + page->text);
  }
  Words keys;
  for (const Answer& key : (*page)[1].items) {
    if (seen_.insert(key.text).second) keys.push_back(key.text);
  }
  auto outcome = fetch_keys(keys);
  cursor_ = (*page)[0].text;
  if (cursor_ == "0") databases_.pop_front();
  return outcome;
}

Result<void> ServerKeys::fetch_keys(const Words& keys) {
  if (keys.empty()) return {};
  std::vector<Words> commands;
  for (const Bytes& key : keys) {
    commands.push_back({"DUMP", key});
    commands.push_back({knows_expiry_times_ ? "PEXPIRETIME" : "PTTL", key});
  }
  const std::uint64_t now_ms = wall_ms();
  auto answers = server_.ask_all(commands);
  if (!answers) return std::unexpected(answers.error());
  if ((*answers)[1].is_error() && std::exchange(knows_expiry_times_, false))
    return fetch_keys(keys);
  for (std::size_t i = 0; i < keys.size(); ++i) {
    const Answer& time = (*answers)[2 * i + 1];
    constexpr std::int64_t is_gone = -2;
    if (time.number == is_gone) continue;
    redis::Saved saved{.database = databases_.front(), .key = keys[i]};
    if (time.is_error()) {
      saved.problem = time.text;
    } else if (time.number >= 0) {
      saved.expires_ms =
          static_cast<std::uint64_t>(time.number) + (knows_expiry_times_ ? 0 : now_ms);
    }
    fetched_.push_back({std::move(saved), std::move((*answers)[2 * i])});
  }
  return {};
}

Result<bool> ServerKeys::decode(Fetched& fetched) {
  redis::Saved& saved = fetched.saved;
  if (!saved.problem.empty()) return true;
  if (fetched.dump.kind == Answer::Kind::null) return false;
  if (!fetched.dump.is_error()) {
    auto value = redis::read_dump(fetched.dump.text, limits::redis_moved_bytes);
    if (value) {
      saved.value = *std::move(value);
    } else {
      saved.problem = value.error();
    }
    return true;
  }
  // Other servers may have more in a value than the parts show, such as the expiry of a field.
  if (!is_coterie_) {
    saved.problem = fetched.dump.text;
    return true;
  }
  auto value = read_in_parts(server_, saved.key);
  if (!value) {
    if (value.error().code != ErrorCode::refused) return std::unexpected(value.error());
    saved.problem = value.error().message;
    return true;
  }
  if (!*value) return false;
  saved.value = **std::move(value);
  return true;
}

}  // namespace coterie::tool
