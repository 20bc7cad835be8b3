#include "node/ports/redis/keyless/partition_walk.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "base/limits.h"
#include "base/limits/redis_limits.h"
#include "node/coordinator/reads/scan_range.h"
#include "node/ports/redis/formats/numbers.h"
#include "node/ports/redis/formats/request.h"
#include "node/ports/redis/merging/reads.h"
#include "node/service/range_removal.h"
#include "redis_formats/partition_key.h"

namespace coterie::redis {
namespace {

std::uint64_t stretch_of(Token token) {
  return token.value >> (64 - stretch_bits);
}

}  // namespace

bool PartitionWalk::Outcome::is_too_large(const Task& task) const {
  return found > task.most_keys || bytes > task.most_bytes;
}

template <class Answer>
service::LocalClient::Then<Answer> PartitionWalk::then(void (PartitionWalk::*next)(const Answer&)) {
  return [weak = weak_from_this(), next](const Result<Answer>& answer) {
    const auto self = weak.lock();
    if (self == nullptr) return;
    answer ? (*self.*next)(*answer) : self->end(error_reply(answer.error()));
  };
}

void PartitionWalk::start() {
  if (task_.database.is_atomic) {
    current_.partition_key = atomic_partition_key;
    return visit();
  }
  const Epoch& epoch = *context_.view().epoch;
  const Token from = std::max(token_of_cursor(task_.search.cursor),
                              bounds_of(partition_, epoch.partitions()).first);
  current_.stretch = stretch_of(from);
  page_cursor_ = coordinator::cursor_at(range_of(partition_, epoch.partitions()), from);
  page_records_ = task_.search.count;
  read_page();
}

void PartitionWalk::go_on() {
  while (!ahead_.empty()) {
    if (stops_before(ahead_.front().stretch)) {
      if (outcome_.next == 0) outcome_.next = ahead_.front().stretch << register_cursor_bits;
      return end();
    }
    const Item before = std::exchange(current_, std::move(ahead_.front()));
    ahead_.pop_front();
    if (current_.kind == Item::Kind::unread_register) return visit();
    if (current_.kind == Item::Kind::end_of_page) continue;
    if (task_.purpose == Purpose::erase) {
      if (current_.partition_key != before.partition_key) return visit();
      continue;
    }
    ++outcome_.seen;
    if (task_.purpose != Purpose::count && task_.search.wants(current_.key, current_.type)) {
      keep(current_.key);
    }
  }
  const bool gives_up = task_.purpose == Purpose::list && outcome_.is_too_large(task_);
  page_cursor_ && !gives_up ? read_page() : end();
}

/// Returns true if the scan has collected enough and must stop before `stretch`. A stretch is a
/// part of the ring in which all tokens have the same upper 32 bits. The scan never stops between
/// two registers of one stretch, because a cursor cannot tell them apart.
bool PartitionWalk::stops_before(std::uint64_t stretch) const {
  if (stretch == current_.stretch) return false;
  if (outcome_.is_too_large(task_)) return true;
  return task_.purpose == Purpose::page &&
         (outcome_.next != 0 || outcome_.seen >= task_.search.count);
}

void PartitionWalk::read_page() {
  page_records_ = std::min(2 * page_records_, limits::scan_page_records);
  wire::Scan scan{.bucket = task_.database.bucket,
                  .partition = partition_,
                  .cursor = *page_cursor_,
                  .limit_records = static_cast<std::uint32_t>(page_records_)};
  const Bucket* bucket = context_.view().epoch->bucket(scan.bucket);
  if (task_.purpose == Purpose::erase && bucket != nullptr && !bucket->is_linearizable()) {
    // The page then also names the keys that too few owners have deleted.
    scan.for_removal = true;
    scan.w = service::removal_write_quorum({}, *bucket);
  }
  context_.requests.scan(scan, then(&PartitionWalk::on_page));
}

void PartitionWalk::on_page(const wire::ScanReply& page) {
  const Epoch& epoch = *context_.view().epoch;
  for (const wire::ScanEntry& entry : page.entries) {
    // Commands do not find keys that were written in the other layout, but FLUSHDB erases them.
    const bool is_hidden = task_.database.is_linearizable && task_.purpose != Purpose::erase &&
                           entry.partition_key == atomic_partition_key;
    if (is_hidden) continue;
    if (task_.database.is_linearizable && entry.partition_key == catalog_partition_key) continue;
    Item item{.stretch = stretch_of(epoch.token(task_.database.bucket, entry.partition_key)),
              .partition_key = Bytes(entry.partition_key)};
    if (!task_.database.is_linearizable) {
      if (!entry.sort_key.empty() || is_spared(entry)) continue;
      item.key = entry.partition_key;
      item.context = entry.context;
      if (!entry.siblings.empty()) item.type = type_of(entry.siblings[0].type);
    } else if (entry.siblings.empty()) {
      item.kind = Item::Kind::unread_register;
    } else if (const auto head = head_in(entry.sort_key, entry.siblings[0].value)) {
      item.key = head->key;
      item.type = head->type;
    } else {
      continue;
    }
    const bool is_at_cursor = item.stretch == task_.search.cursor >> register_cursor_bits;
    outcome_.has_met_cursor = outcome_.has_met_cursor || is_at_cursor;
    if (is_at_cursor && task_.is_tagged && item.kind == Item::Kind::key) continue;
    ahead_.push_back(std::move(item));
  }
  page_cursor_.reset();
  if (!page.cursor.empty()) {
    page_cursor_ = Bytes(page.cursor);
    // An empty page still took time, because deleted records and records of other buckets had to be
    // skipped. Count this towards the work limit of the SCAN command.
    if (ahead_.empty() && task_.purpose == Purpose::page) outcome_.seen += page_records_ / 100;
    ahead_.push_back({.kind = Item::Kind::end_of_page,
                      .stretch = stretch_of(coordinator::token_at(page.cursor))});
  }
  go_on();
}

/// Returns true if a flush must leave the key, because it was written after the flush began. A time
/// far in the future comes from a wrong clock, and does not count.
bool PartitionWalk::is_spared(const wire::ScanEntry& entry) const {
  if (task_.purpose != Purpose::erase) return false;
  const std::chrono::milliseconds latest =
      context_.clock.wall_now().time_since_epoch() + 2 * limits::max_clock_skew;
  return std::ranges::any_of(entry.siblings, [&](const wire::SiblingView& sibling) {
    const std::uint64_t written_ms = sibling.timestamp.wall_ms();
    return written_ms > task_.written_until_ms && std::cmp_less_equal(written_ms, latest.count());
  });
}

/// Sends the request that erases, counts or lists the Redis keys under the current partition key.
void PartitionWalk::visit() {
  if (!task_.database.is_linearizable) return erase_key();
  if (task_.purpose == Purpose::erase) return call_register({{"flushdb"}});
  if (task_.purpose == Purpose::count) return call_register({{"dbsize"}});
  const std::uint64_t begin = current_.stretch << register_cursor_bits;
  list_register(std::max(task_.search.cursor, begin) - begin);
}

void PartitionWalk::erase_key() {
  const Resolver resolver = task_.database.is_merging ? Resolver::merge : Resolver::lww;
  service::remove_scanned(
      context_.requests, resolver,
      {.key = {.bucket = task_.database.bucket, .partition_key = current_.partition_key},
       .context = current_.context,
       .is_delete = true},
      [resolver,
       next = then(&PartitionWalk::on_erased)](const Result<wire::PutReply>& reply) mutable {
        const bool has_newer_value =
            !reply && resolver == Resolver::lww && reply.error().code == ErrorCode::refused;
        has_newer_value ? next(wire::PutReply{}) : next(reply);
      });
}

void PartitionWalk::list_register(std::uint64_t cursor) {
  const Bytes from = std::to_string(cursor);
  const Bytes count = std::to_string(task_.search.count);
  std::vector<BytesView> words = {"scan", from, "count", count, "match", task_.search.pattern};
  if (task_.search.type) words.insert(words.end(), {"type", *task_.search.type});
  call_register({std::move(words)});
}

void PartitionWalk::call_register(std::vector<std::vector<BytesView>> commands) {
  Request request{.only_reads = task_.purpose != Purpose::erase, .is_whole_database = true};
  request.commands = std::move(commands);
  context_.requests.apply({.bucket = task_.database.bucket,
                           .partition_key = current_.partition_key,
                           .function = function_name,
                           .arguments = encode(request),
                           .only_reads = request.only_reads},
                          then(&PartitionWalk::on_register));
}

void PartitionWalk::on_register(const wire::ApplyReply& applied) {
  const auto answer = decode_answer(applied.result);
  if (!answer) return end(error_reply(answer.error()));
  BytesView reply = answer->reply;
  if (reply.starts_with('-')) return end(Bytes(reply));
  const std::size_t head = take_head(reply);
  if (task_.purpose == Purpose::count) outcome_.seen += head;
  if (task_.purpose == Purpose::count || task_.purpose == Purpose::erase) return go_on();
  const auto cursor = static_cast<std::uint64_t>(read_integer(take_bulk(reply)).value_or(0));
  outcome_.seen += std::max<std::size_t>(take_head(reply), 1);
  while (!reply.empty()) keep(take_bulk(reply));
  if (cursor == 0) return go_on();
  if (task_.purpose == Purpose::list)
    return outcome_.is_too_large(task_) ? end() : list_register(cursor);
  const std::uint64_t next = current_.stretch << register_cursor_bits | cursor;
  outcome_.next = outcome_.next == 0 ? next : std::min(outcome_.next, next);
  go_on();
}

void PartitionWalk::keep(BytesView key) {
  ++outcome_.found;
  outcome_.bytes += key.size();
  if (task_.purpose != Purpose::list) {
    outcome_.keys.emplace_back(key);
    return;
  }
  // Encoding a million keys at the end would hold up the other clients.
  outcome_.listed.append("$").append(std::to_string(key.size())).append("\r\n");
  outcome_.listed.append(key).append("\r\n");
}

void PartitionWalk::end(Bytes failure) {
  outcome_.failure = std::move(failure);
  ended_();
}

}  // namespace coterie::redis
