#include "tests/sim/feed/writers.h"

#include "node/ports/redis/formats/request.h"
#include "redis_formats/partition_key.h"

namespace coterie::sim {

FeedWriters::FeedWriters(Scene& scene, std::vector<std::string> buckets)
    : buckets_(std::move(buckets)),
      random_(scene.random.fork()),
      tally_(scene.tally),
      think_most_(150ms * scene.recipe.leisure),
      host_(scene.cluster, 0, random_.fork(), scene.lasting_site()) {}

void FeedWriters::start() {
  for (int session = 0; session < 4; ++session) go_on();
}

void FeedWriters::go_on() {
  if (is_stopped_) return;
  host_.timers.start(draw(random_, 0ms, think_most_), [this] { write(); });
}

template <class T>
client::Callback<T> FeedWriters::counted() {
  return [this](const Result<T>& result) {
    if (result) ++tally_["writes"];
    go_on();
  };
}

Bytes FeedWriters::some(const char* prefix, std::uint64_t count) {
  return prefix + std::to_string(random_.below(count));
}

/// A few such values fill a page of a register.
Bytes FeedWriters::new_value() {
  return std::to_string(++serial_) + Bytes(random_.below(400), '.');
}

void FeedWriters::write() {
  if (is_stopped_) return;
  const std::string& bucket = buckets_[random_.below(buckets_.size())];
  if (bucket == redis_bucket_name) return write_redis();
  if (random_.chance(0.2)) return write_lasting(bucket);
  if (bucket == register_bucket_name) return write_register();
  write_eventual(bucket);
}

void FeedWriters::write_lasting(const std::string& bucket) {
  const Bytes value = new_value();
  const RecordName name{some("lasting", 5), std::to_string(serial_)};
  host_.core.write(client::Write::put_blind({bucket, name.first, name.second}, value), {},
                   [this, bucket, name](const Result<client::PutResult>& result) {
                     if (result) lasting_[bucket].push_back(name);
                     counted<client::PutResult>()(result);
                   });
}

void FeedWriters::write_eventual(const std::string& bucket) {
  client::Key key{.bucket = bucket, .partition_key = some("key", 6)};
  key.sort_key = some("", 3);
  host_.core.get(key, {}, [this, key](const Result<client::GetResult>& read) {
    if (!read || is_stopped_) return go_on();
    host_.core.write(random_.chance(0.3) ? client::Write::remove(key, read->context)
                                         : client::Write::put(key, new_value(), read->context),
                     {}, counted<client::PutResult>());
  });
}

void FeedWriters::write_register() {
  client::Transaction transaction{.bucket = register_bucket_name};
  const bool is_spread = random_.chance(0.15);
  Bytes key = some("key", 3);
  if (random_.chance(0.03)) transaction.steps.push_back({key, client::Change::clear()});
  for (auto steps = 1 + random_.below(12); steps > 0; --steps) {
    if (is_spread) key = some("key", 3);
    const Bytes sort_key = some("", 200);
    transaction.steps.push_back({key, random_.chance(0.25)
                                          ? client::Change::remove(sort_key)
                                          : client::Change::put(sort_key, new_value())});
  }
  host_.core.transact(std::move(transaction), {}, counted<client::Applied>());
}

/// Few names serve all types, so keys often change their type, and pass their elements on.
std::vector<Bytes> FeedWriters::redis_command() {
  const Bytes key = some("key", 8);
  const Bytes other = some("key", 8);
  const Bytes member = some("member", 30);
  const Bytes value = new_value();
  const std::vector<std::vector<Bytes>> commands = {
      {"SET", key, value},
      {"DEL", key},
      {"RENAME", key, other},
      {"PEXPIRE", key, std::to_string(3'600'000 + serial_)},
      {"HSET", key, member, value},
      {"HSET", key, member, value, value, value},
      {"HDEL", key, member},
      {"RPUSH", key, value, value, value, value, value, value, value, value},
      {"LPOP", key},
      {"LTRIM", key, "-3", "-1"},
      {"SADD", key, member},
      {"ZADD", key, std::to_string(serial_), member},
      {"XADD", key, "MAXLEN", "20", "*", member, value},
  };
  if (random_.chance(0.004)) return {"FLUSHDB"};
  return commands[random_.below(commands.size())];
}

void FeedWriters::write_redis() {
  const auto epoch = host_.core.epoch();
  const Bucket* bucket = epoch == nullptr ? nullptr : epoch->bucket(redis_bucket_name);
  if (bucket == nullptr) return go_on();
  std::vector<std::vector<Bytes>> commands(1 + random_.below(6));
  redis::Request request{.is_whole_database = true};
  for (auto& words : commands) {
    words = redis_command();
    request.commands.emplace_back(words.begin(), words.end());
  }
  const Bytes arguments = redis::encode(request);
  const wire::Apply apply{
      .id = {.high = 1 + serial_ % 50, .low = serial_},
      .key = {.bucket = bucket->id, .partition_key = redis::atomic_partition_key},
      .function = "redis",
      .arguments = arguments};
  host_.core.send({.bucket = bucket->name,
                   .partition = epoch->partition(epoch->token(*bucket, apply.key.partition_key)),
                   .frame = wire::encode(apply, {}),
                   .done = counted<Bytes>()},
                  5s);
}

}  // namespace coterie::sim
