#include "node/redis/keyless/whole_database.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <string>
#include <utility>

#include "base/limits.h"
#include "base/redis_limits.h"

namespace coterie::redis {

bool WholeDatabase::execute(const Command& command, Words words, Caller& caller, Done& done) {
  static constexpr auto names =
      std::to_array<std::string_view>({"scan", "keys", "dbsize", "randomkey"});
  if (std::ranges::find(names, command.name) == names.end()) return false;
  auto tasks = plan(command.name, words, caller);
  if (!tasks) {
    done(error_reply(tasks.error()));
    return true;
  }
  Tour& tour = tours_[caller.connection];
  tour = {.connection = caller.connection,
          .version = caller.version,
          .draws_key = command.name == "randomkey",
          .done = std::move(done),
          .tasks = *std::move(tasks)};
  begin_task(tour);
  return true;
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
    return std::vector{task};
  }
  if (name == "randomkey") {
    // Search from a random cursor. If no key follows it, search again from the database's start.
    task.search.count = 1;
    std::vector both{task, task};
    both.back().search.cursor =
        context_.random.below(1ULL << (selected->is_atomic ? register_cursor_bits : cursor_bits));
    return both;
  }
  task.search.count = limits::scan_page_records;
  if (name == "keys") task.search.pattern = words[1];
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
  const auto width = std::clamp<std::size_t>(2 * tour.walks.size(), 1, limits::redis_walks);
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
  for (const auto& walk : tour.walks) {
    PartitionWalk::Outcome& part = walk->outcome();
    if (!part.failure.empty()) return finish(tour, part.failure);
    std::ranges::move(part.keys, std::back_inserter(sum.keys));
    sum.bytes += part.bytes;
    sum.seen += part.seen;
    sum.next = part.next;
    if (task.purpose == Purpose::list && sum.is_too_large()) {
      return finish(tour, error_reply(too_many_keys));
    }
    if (sum.next != 0 || ++tour.partition == partitions(task)) return end_task(tour);
    if (task.purpose == Purpose::page && (sum.seen >= task.search.count || sum.is_too_large())) {
      sum.next = bounds_of(PartitionId{tour.partition}, partitions(task)).first.value >>
                 (64 - cursor_bits);
      return end_task(tour);
    }
  }
  start_walks(tour);
}

void WholeDatabase::end_task(Tour& tour) {
  const std::vector<Bytes>& found = tour.sum.keys;
  const Purpose purpose = tour.tasks.back().purpose;
  if (purpose == Purpose::erase || (tour.draws_key && found.empty())) {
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
  } else if (tour.draws_key) {
    found.empty() ? reply.null() : reply.bulk(found[context_.random.below(found.size())]);
  } else {
    if (purpose == Purpose::page) {
      reply.array(2);
      reply.bulk(std::to_string(tour.sum.next));
    }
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
