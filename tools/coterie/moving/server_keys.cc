#include "tools/coterie/moving/server_keys.h"

#include <algorithm>
#include <cinttypes>
#include <cstdio>
#include <string>
#include <utility>

#include "base/limits.h"
#include "base/limits/redis_limits.h"
#include "redis_formats/error_words.h"
#include "tools/coterie/moving/value_parts.h"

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

std::optional<std::uint64_t> evictions_in_info(const Bytes& info) {
  const auto at = info.find("\nevicted_keys:");
  std::uint64_t keys = 0;
  if (at == Bytes::npos || std::sscanf(&info[at], " evicted_keys:%19" SCNu64, &keys) != 1) {
    return std::nullopt;
  }
  return keys;
}

}  // namespace

Result<KeyCounts> ServerKeys::survey(std::optional<std::uint32_t> only) {
  const auto info = server_.ask({"INFO"});
  if (!info) return std::unexpected(info.error());
  evicted_before_ = evictions_in_info(info->text);
  is_coterie_ = info->text.contains("coterie_version:");
  is_cluster_node_ = !is_coterie_ && info->text.contains("cluster_enabled:1");
  if (!is_coterie_ && info->text.contains("# Keyspace")) return counts_in_info(info->text);
  return try_databases(only);
}

Result<std::uint64_t> ServerKeys::evicted() {
  if (!evicted_before_) return 0;
  const auto info = server_.ask({"INFO", "stats"});
  if (!info) return std::unexpected(info.error());
  return std::max(evictions_in_info(info->text).value_or(0), *evicted_before_) - *evicted_before_;
}

Result<KeyCounts> ServerKeys::try_databases(std::optional<std::uint32_t> only) {
  KeyCounts out;
  const std::uint64_t end = only ? std::uint64_t{*only} + 1 : limits::buckets;
  for (std::uint64_t number = only.value_or(0); number < end; ++number) {
    const auto database = static_cast<std::uint32_t>(number);
    if (const auto chosen = server_.select(database); !chosen) {
      if (chosen.error().code == ErrorCode::refused) {
        return fail(ErrorCode::refused,
                    "database " + std::to_string(database) + ": " + chosen.error().message +
                        ". Allow SELECT, or choose one database with --database");
      }
      if (chosen.error().code != ErrorCode::unknown_bucket) return std::unexpected(chosen.error());
      if (!is_coterie_) break;
      continue;  // the numbers of Coterie may have gaps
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
  while (!fetched_.empty() || !listed_.empty() || !databases_.empty()) {
    if (fetched_.empty()) {
      const auto good = listed_.empty() ? fetch_page() : fetch_some();
      if (!good) return std::unexpected(good.error());
      continue;
    }
    Fetched first = std::move(fetched_.front());
    fetched_.pop_front();
    const auto exists = first.saved.is_library ? true : decode(first);
    if (!exists) return std::unexpected(exists.error());
    if (*exists) return std::move(first.saved);
    ++vanished_;
  }
  return std::nullopt;
}

Result<void> ServerKeys::select_first() {
  selected_ = databases_.front();
  const auto good = server_.select(selected_);
  if (good) return {};
  return fail(good.error().code,
              "database " + std::to_string(selected_) + ": " + good.error().message);
}

Result<void> ServerKeys::fetch_libraries() {
  // Coterie shows the libraries only to users with a role for the selected database.
  if (!databases_.empty()) {
    if (auto good = select_first(); !good) return good;
  }
  const auto all = server_.ask({"FUNCTION", "LIST", "WITHCODE"});
  if (!all) return std::unexpected(all.error());
  const bool can_have_none = all->text.starts_with("ERR unknown command") ||
                             all->text.contains(redis::error_words::no_catalog);
  if (all->is_error() && !can_have_none) {
    fetched_.push_back({{.is_library = true, .problem = all->text}});
  }
  for (const Answer& library : all->items) {
    fetched_.push_back({{.is_library = true, .key = library.field("library_code").text}});
  }
  return {};
}

Result<void> ServerKeys::fetch_page() {
  if (cursor_ == "0") {
    seen_.clear();
    knows_expiry_times_ = true;
    if (auto good = select_first(); !good) return good;
  }
  const auto page = server_.ask({"SCAN", cursor_, "COUNT", std::to_string(batch_)});
  if (!page) return std::unexpected(page.error());
  if (page->items.size() != 2) {
    return fail(ErrorCode::refused, "cannot list the keys of database " +
                                        std::to_string(databases_.front()) + ": " + page->text);
  }
  for (const Answer& key : (*page)[1].items) {
    if (seen_.insert(key.text).second) listed_.push_back({key.text});
  }
  cursor_ = (*page)[0].text;
  if (cursor_ == "0") databases_.pop_front();
  return is_coterie_ ? Result<void>() : weigh_listed();
}

/// Redis counts the answers that it has not sent yet as used memory, and evicts keys to make room
/// for them. So the sizes of the values must be known before many are requested together.
Result<void> ServerKeys::weigh_listed() {
  std::vector<Words> commands;
  for (const Listed& each : listed_) {
    commands.push_back({"MEMORY", "USAGE", each.key, "SAMPLES", "0"});
  }
  const auto sizes = server_.ask_all(commands);
  if (!sizes) return std::unexpected(sizes.error());
  for (std::size_t i = 0; i < listed_.size(); ++i) {
    const Answer& size = (*sizes)[i];
    // A value of unknown size is requested alone.
    listed_[i].bytes =
        size.is_error() ? limits::redis_moved_part_bytes : static_cast<std::size_t>(size.number);
  }
  return {};
}

Result<void> ServerKeys::fetch_some() {
  Words keys;
  for (std::size_t bytes = 0; !listed_.empty(); listed_.pop_front()) {
    bytes += listed_.front().bytes;
    if (!keys.empty() && bytes > limits::redis_moved_part_bytes) break;
    keys.push_back(std::move(listed_.front().key));
  }
  return fetch_keys(keys);
}

Result<void> ServerKeys::fetch_keys(const Words& keys) {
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
    if (time.number == is_gone) {
      ++vanished_;
      continue;
    }
    redis::Saved saved{.database = selected_, .key = keys[i]};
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
