#include "node/ports/redis/keyless/whole_database.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <string>
#include <utility>

#include "base/limits.h"
#include "base/limits/redis_limits.h"
#include "base/wire/key_order.h"

namespace coterie::redis {
namespace {

Bytes refusal_of_list(const PartitionWalk::Task& task) {
  return error_reply("ERR there are too many keys for one answer, which may have " +
                     std::to_string(task.most_keys) + " keys or " +
                     std::to_string(task.most_bytes) + " bytes; use SCAN");
}

constexpr std::uint64_t cursors_a_stretch = std::uint64_t{1} << register_cursor_bits;

/// Returns the tag of a database's cursors (partition_walk.h). It is never 0.
std::uint64_t cursor_tag(const Epoch& epoch, const Database& database) {
  return 1 + wire::key_order(epoch, database.bucket) % (cursors_a_stretch - 1);
}

/// Returns the cursor that a client gets for going on at `next`.
std::uint64_t tagged_cursor(std::uint64_t next, const PartitionWalk::Task& task,
                            const Epoch& epoch) {
  if (next == 0 || position_of_cursor(next) != 0 || task.database.is_atomic) return next;
  const std::uint64_t tagged = next - cursors_a_stretch + cursor_tag(epoch, task.database);
  return tagged > task.search.cursor ? tagged : next;
}

/// Returns true if the cursor has neither the database's tag nor a register to go on in. It may
/// then be from before a restore. `first` is the outcome of the cursor's own partition.
bool is_lost_cursor(const PartitionWalk::Task& task, const PartitionWalk::Outcome& first) {
  return task.purpose == PartitionWalk::Purpose::page && !task.database.is_atomic &&
         position_of_cursor(task.search.cursor) != 0 && !task.is_tagged && first.failure.empty() &&
         !first.has_met_cursor;
}

}  // namespace

bool WholeDatabase::execute(const Command& command, Words words, Caller& caller, Done& done) {
  static constexpr auto names = std::to_array<std::string_view>({"scan", "keys", "dbsize"});
  if (std::ranges::find(names, command.name) == names.end()) return false;
  auto tasks = plan(command.name, words, caller);
  if (!tasks) {
    done(error_reply(tasks.error()));
    return true;
  }
  Tour& tour = tours_[caller.connection];
  tour = {.connection = caller.connection,
          .version = caller.version,
          .done = std::move(done),
          .tasks = *std::move(tasks)};
  if (command.name == "keys" && words[1] == "*") refuse_if_too_many(tour);
  begin_task(tour);
  return true;
}

/// Asks for the number of keys while the walks begin, so that a refusal comes at once.
void WholeDatabase::refuse_if_too_many(Tour& tour) {
  if (surveys_ == nullptr) return;
  tour.survey = ++last_survey_;
  const auto judge = [this, connection = tour.connection,
                      survey = tour.survey](const std::vector<sizes::BucketCount>& buckets) {
    const auto found = tours_.find(connection);
    if (found == tours_.end() || found->second.survey != survey || buckets.empty()) return;
    std::uint64_t keys = 0;
    for (const sizes::PartitionCount& each : buckets.front().partitions) {
      if (each.doubt < sizes::Doubt::flush) keys += each.keys;
    }
    const Task& task = found->second.tasks.back();
    if (keys > task.most_keys) finish(found->second, refusal_of_list(task));
  };
  surveys_->ask({&tour.tasks.back().database.bucket, 1}, lifeline_.guard(judge));
}

void WholeDatabase::list(const Database& database, BytesView pattern, Done done) {
  Tour& tour = tours_[ConnectionId{}];
  tour.done = std::move(done);
  tour.tasks.push_back({.purpose = Purpose::list,
                        .database = database,
                        .search = {.count = limits::scan_page_records, .pattern = Bytes(pattern)}});
  begin_task(tour);
}

void WholeDatabase::erase(ConnectionId connection, const std::vector<Database>& databases,
                          std::uint64_t written_until_ms, Done done) {
  Tour& tour = tours_[connection];
  tour = {.connection = connection, .done = std::move(done)};
  for (const Database& database : databases) {
    tour.tasks.push_back({.purpose = Purpose::erase,
                          .database = database,
                          .search = {.count = limits::scan_page_records},
                          .written_until_ms = written_until_ms});
  }
  begin_task(tour);
}

Refusable<std::vector<PartitionWalk::Task>> WholeDatabase::plan(std::string_view name, Words words,
                                                                const Caller& caller) {
  const auto selected = context_.database(caller.database);
  if (!selected) return std::unexpected(selected.error());
  Task task{.purpose = Purpose::page, .database = *selected};
  if (name == "scan") {
    auto search = KeySearch::read(words);
    if (!search) return std::unexpected(Bytes(search.error()));
    if (search->cursor >> cursor_bits != 0) return std::unexpected("ERR invalid cursor");
    task.search = *std::move(search);
    task.is_tagged =
        position_of_cursor(task.search.cursor) == cursor_tag(*context_.view().epoch, *selected);
    return std::vector{task};
  }
  task.search.count = limits::scan_page_records;
  if (name == "keys") {
    task.search.pattern = words[1];
    task.most_keys = limits::redis_listed_keys;
    // A connection that buffers too much is closed, and a refusal is kinder than that.
    task.most_bytes = std::min(limits::redis_listed_bytes, context_.memory.redis_bytes / 3);
  }
  task.purpose = name == "keys" ? Purpose::list : Purpose::count;
  return std::vector{task};
}

std::uint32_t WholeDatabase::partitions(const Task& task) const {
  return task.database.is_atomic ? 1 : context_.view().epoch->partitions();
}

void WholeDatabase::begin_task(Tour& tour) {
  const Task& task = tour.tasks.back();
  const Token from = task.database.is_atomic ? Token{} : token_of_cursor(task.search.cursor);
  tour.partition = context_.view().epoch->partition(from).value;
  tour.sum = {};
  start_walks(tour);
}

/// Starts scanning the next partitions, twice as many as last time. It is not known in advance how
/// many are needed to fill a SCAN answer: one in a large database, but hundreds in a small one.
void WholeDatabase::start_walks(Tour& tour) {
  const Task& task = tour.tasks.back();
  auto width = std::clamp<std::size_t>(2 * tour.walks.size(), 1, limits::redis_walks);
  if (task.purpose == Purpose::list) {
    const std::size_t page = std::min(tour.sum.seen / (tour.partition + 1) + 1, task.search.count);
    width = std::min(width, limits::redis_listing_records / page);
  }
  tour.walking = std::min<std::size_t>(width, partitions(task) - tour.partition);
  tour.walks.clear();
  const auto ended = [this, &tour] {
    if (--tour.walking == 0) on_walks_ended(tour);
  };
  for (std::uint32_t i = 0; i < tour.walking; ++i) {
    tour.walks.push_back(
        std::make_shared<PartitionWalk>(context_, task, PartitionId{tour.partition + i}, ended));
    tour.walks.back()->start();
  }
}

void WholeDatabase::on_walks_ended(Tour& tour) {
  const Task& task = tour.tasks.back();
  PartitionWalk::Outcome& sum = tour.sum;
  const bool is_first =
      tour.partition == context_.view().epoch->partition(token_of_cursor(task.search.cursor)).value;
  if (is_first && is_lost_cursor(task, tour.walks.front()->outcome())) {
    // SCAN may return a key twice, but must not miss one.
    tour.tasks.back().search.cursor = 0;
    return begin_task(tour);
  }
  for (const auto& walk : tour.walks) {
    PartitionWalk::Outcome& part = walk->outcome();
    if (!part.failure.empty()) return finish(tour, part.failure);
    std::ranges::move(part.keys, std::back_inserter(sum.keys));
    if (sum.listed.empty()) sum.listed.swap(part.listed);
    sum.listed += part.listed;
    sum.found += part.found;
    sum.bytes += part.bytes;
    sum.seen += part.seen;
    sum.next = part.next;
    if (task.purpose == Purpose::list && sum.is_too_large(task)) {
      return finish(tour, refusal_of_list(task));
    }
    if (sum.next != 0 || ++tour.partition == partitions(task)) return end_task(tour);
    if (task.purpose == Purpose::page &&
        (sum.seen >= task.search.count || sum.is_too_large(task))) {
      sum.next = bounds_of(PartitionId{tour.partition}, partitions(task)).first.value >>
                 (64 - cursor_bits);
      return end_task(tour);
    }
  }
  std::size_t listed_bytes = 0;
  for (const auto& [connection, each] : tours_) listed_bytes += each.sum.listed.size();
  if (!sum.listed.empty() && listed_bytes > context_.memory.redis_bytes) {
    return finish(tour, error_reply("TRYAGAIN too many KEYS commands are running; use SCAN"));
  }
  start_walks(tour);
}

void WholeDatabase::end_task(Tour& tour) {
  const std::vector<Bytes>& found = tour.sum.keys;
  const Purpose purpose = tour.tasks.back().purpose;
  if (purpose == Purpose::list) {
    tour.sum.listed.insert(0, '*' + std::to_string(tour.sum.found) + "\r\n");
    return finish(tour, std::move(tour.sum.listed));
  }
  if (purpose == Purpose::erase) {
    tour.walks.clear();
    tour.tasks.back().search.cursor = tour.sum.next;
    if (tour.sum.next == 0) tour.tasks.pop_back();
    if (!tour.tasks.empty()) return begin_task(tour);
  }
  Reply reply(tour.version);
  if (purpose == Purpose::erase) {
    reply.ok();
  } else if (purpose == Purpose::count) {
    reply.integer(static_cast<std::int64_t>(tour.sum.seen));
  } else {
    reply.array(2);
    reply.bulk(
        std::to_string(tagged_cursor(tour.sum.next, tour.tasks.back(), *context_.view().epoch)));
    reply.array(found.size());
    for (const Bytes& key : found) reply.bulk(key);
  }
  finish(tour, reply.take());
}

void WholeDatabase::finish(Tour& tour, Bytes reply) {
  Done done = std::move(tour.done);
  const ConnectionId connection = tour.connection;
  tours_.erase(connection);
  done(std::move(reply));
}

}  // namespace coterie::redis
