// tests/clients compares the answers with those of Redis. These tests let time pass.
#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>

#include "base/random.h"
#include "redis_formats/dump/dumped.h"
#include "tests/unit/redis/commands/session.h"

namespace coterie::redis::field_expiry_test {
namespace {

using namespace std::chrono_literals;
using test::Session;

Bytes integer(std::int64_t value) {
  return ':' + std::to_string(value) + "\r\n";
}

std::vector<Bytes> texts_in(BytesView answer) {
  std::vector<Bytes> out;
  while (!answer.empty()) {
    const std::size_t line = answer.find('\n') + 1;
    const bool is_text = answer.starts_with('$') && answer[1] != '-';
    const std::size_t size = is_text ? std::stoul(Bytes(answer.substr(1, line))) : 0;
    if (is_text) out.emplace_back(answer.substr(line, size));
    answer.remove_prefix(line + (is_text ? size + 2 : 0));
  }
  return out;
}

std::multiset<Bytes> scanned_names(Session& redis, const Bytes& key) {
  std::multiset<Bytes> names;
  Bytes cursor = "0";
  do {
    const auto page = texts_in(redis.run({"hscan", key, cursor, "count", "2", "novalues"}));
    cursor = page.at(0);
    names.insert(page.begin() + 1, page.end());
  } while (cursor != "0");
  return names;
}

Bytes numbered_fields(int count) {
  Bytes words = " fields " + std::to_string(count);
  for (int i = 0; i < count; ++i) words += ' ' + std::to_string(i) + " v";
  return words;
}

/// A hash as Redis keeps it. Times count from the start of the test, and 0 means never.
struct Model {
  struct Field {
    int value = 0;
    int expires_ms = 0;
  };

  void pass(int time_ms) {
    now_ms += time_ms;
    std::erase_if(fields, [this](const auto& each) { return has_passed(each.second.expires_ms); });
    if (has_passed(key_ms)) fields.clear();
    if (fields.empty()) key_ms = 0;
  }
  [[nodiscard]] bool has_passed(int time_ms) const { return time_ms != 0 && time_ms <= now_ms; }

  std::map<Bytes, Field> fields;
  int key_ms = 0;
  int now_ms = 0;
};

void change_both(Session& redis, Model& model, Random& random) {
  const Bytes name(1, static_cast<char>('a' + random.below(6)));
  const int life_ms = 500 * static_cast<int>(1 + random.below(8));
  const Bytes life = std::to_string(life_ms);
  const bool exists = model.fields.contains(name);
  const std::uint64_t choice = random.below(14);
  if (choice < 3) {
    redis("hsetex h px " + life + " fields 1 " + name + " 7");
    model.fields[name] = {7, model.now_ms + life_ms};
  } else if (choice < 6) {
    redis("hpexpire h " + life + " fields 1 " + name);
    if (exists) model.fields[name].expires_ms = model.now_ms + life_ms;
  } else if (choice == 6) {
    CHECK(redis("hset h " + name + " 1") == integer(exists ? 0 : 1));
    model.fields[name] = {1, 0};
  } else if (choice == 7) {
    CHECK(redis("hincrby h " + name + " 1") == integer(++model.fields[name].value));
  } else if (choice == 8) {
    redis("hpersist h fields 1 " + name);
    if (exists) model.fields[name].expires_ms = 0;
  } else if (choice == 9) {
    CHECK(redis("hdel h " + name) == integer(exists ? 1 : 0));
    model.fields.erase(name);
  } else if (choice == 10) {
    redis("pexpire h " + life);
    model.key_ms = model.now_ms + life_ms;
  } else if (choice == 11) {
    CHECK(redis("persist h") == integer(model.key_ms == 0 ? 0 : 1));
    model.key_ms = 0;
  } else if (choice == 12) {
    for (const char* line : {"copy h other", "del h", "rename other h"}) redis(line);
  } else if (const auto dump = texts_in(redis("dump h")); !dump.empty()) {
    CHECK(redis.run({"restore", "h", "0", dump[0], "replace"}) == "+OK\r\n");
    model.key_ms = 0;
  }
  model.pass(0);
}

void compare(Session& redis, const Model& model) {
  const auto left = [&model](int time_ms) { return time_ms == 0 ? -1 : time_ms - model.now_ms; };
  // These commands do not open the hash, so they come first.
  CHECK(redis("exists h") == integer(model.fields.empty() ? 0 : 1));
  CHECK(redis("pttl h") == integer(model.fields.empty() ? -2 : left(model.key_ms)));
  CHECK(redis("hlen h") == integer(std::ssize(model.fields)));
  std::multiset<Bytes> names;
  for (const auto& [name, field] : model.fields) {
    names.insert(name);
    CHECK(texts_in(redis("hget h " + name)) == std::vector{std::to_string(field.value)});
    CHECK(redis("hpttl h fields 1 " + name) == "*1\r\n" + integer(left(field.expires_ms)));
  }
  CHECK(scanned_names(redis, "h") == names);
  for (const char* line : {"hkeys h", "hrandfield h 9"}) {
    const auto found = texts_in(redis(line));
    CHECK(std::multiset<Bytes>(found.begin(), found.end()) == names);
  }
  CHECK(texts_in(redis("hmget h a b c d e f")).size() == names.size());
}

}  // namespace

TEST_CASE("all commands agree with a model of a hash while its fields expire") {
  Session redis;
  Model model;
  Random random(1);
  for (int step = 0; step < 3000; ++step) {
    CAPTURE(step);
    change_both(redis, model, random);
    const int time_ms = 250 * static_cast<int>(random.below(4));
    redis.pass(std::chrono::milliseconds(time_ms));
    model.pass(time_ms);
    if (random.below(2) == 0) compare(redis, model);
  }
}

TEST_CASE("thousands of fields expire at one moment, and leave no record") {
  Session redis;
  redis("hset h stays 1");
  redis("hsetex h px 100" + numbered_fields(3000));
  redis.pass(99ms);
  CHECK(redis("hlen h") == integer(3001));
  redis.pass(1ms);
  CHECK(redis("hlen h") == integer(1));
  CHECK(texts_in(redis("hrandfield h -3")) == std::vector<Bytes>(3, "stays"));
  CHECK(redis("hsetnx h 5 again") == integer(1));
  redis.pass(1s);
  for (int round = 0; round < 12; ++round) redis("exists h");
  CHECK(redis.records == 3);
}

TEST_CASE("a hash ends with its last field, although nobody touches it") {
  Session redis;
  redis("hsetex h px 100" + numbered_fields(1000));
  redis("hsetex h px 200 fields 1 last 1");
  redis("expire h 60");
  redis.pass(200ms);
  redis("sadd new a");
  CHECK(redis.records == 2);
  CHECK(redis("type h") == "+none\r\n");
  redis("hset h a 1");
  CHECK(redis("pttl h") == integer(-1));
  CHECK(redis("hlen h") == integer(1));
}

TEST_CASE("WATCH notices a field that expires later, but not one that has expired before") {
  Session redis;
  redis("hset h stays 1 early 1 late 1");
  redis("hpexpire h 100 fields 1 early");
  redis("hpexpire h 5000 fields 1 late");
  redis.pass(100ms);
  const Bytes watched = redis("watch h");
  const Request exec{.is_transaction = true,
                     .watched = {{"h", std::stoull(watched.substr(watched.find(':') + 1))}},
                     .commands = {{"hlen", "h"}}};
  redis.pass(2s);
  CHECK(redis.run(exec) == "*1\r\n:2\r\n");
  redis.pass(10s);
  CHECK(redis.run(exec) == "*-1\r\n");
}

TEST_CASE("a field that was shown as expired stays away if the clock goes back") {
  Session redis;
  redis("hset h stays 1");
  redis("hsetex h px 100 fields 1 a 1");
  redis.pass(100ms);
  CHECK(redis("hlen h") == integer(1));
  redis.pass(-50ms);
  CHECK(redis("hexists h a") == integer(0));
  CHECK(scanned_names(redis, "h") == std::multiset<Bytes>{"stays"});
}

TEST_CASE("RESTORE leaves out the fields that have expired") {
  Session redis;
  redis("hsetex h px 100 fields 1 a 1");
  redis("hsetex h px 200 fields 1 b 1");
  const Bytes dump = texts_in(redis("dump h")).at(0);
  for (const int fields : {1, 0}) {
    redis.pass(100ms);
    CHECK(redis.run({"restore", "copy", "0", dump, "replace"}) == "+OK\r\n");
    CHECK(redis("hlen copy") == integer(fields));
  }
  CHECK(redis.records == 0);
}

TEST_CASE("no field gets an expiry before all nodes are upgraded") {
  Session redis;
  redis.has_large_changes = false;
  redis("hset h a 1");
  Dumped hash{.type = Type::hash};
  hash.add_field({"a", "1", 9'000'000});
  for (const Bytes& answer : {redis("hexpire h 9 fields 1 a"), redis("hgetex h ex 9 fields 1 a"),
                              redis("hsetex h ex 9 fields 1 a 1"),
                              redis.run({"restore", "h", "0", write_dump(hash), "replace"})}) {
    CHECK(answer.contains("when all nodes are upgraded"));
  }
  CHECK(redis("httl h fields 1 a") == "*1\r\n:-1\r\n");
}

}  // namespace coterie::redis::field_expiry_test
