#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/limits/redis_limits.h"
#include "base/random.h"
#include "node/ports/redis/commands/command.h"
#include "node/ports/redis/commands/run.h"
#include "node/ports/redis/formats/request.h"
#include "redis_formats/record_roles.h"
#include "redis_formats/string_records.h"
#include "tests/unit/registers/stored.h"

namespace coterie::redis::long_strings_test {
namespace {

using Line = std::vector<Bytes>;
using std::to_string;

Bytes bulk(BytesView text) {
  return '$' + to_string(text.size()) + "\r\n" + Bytes(text) + "\r\n";
}

Bytes integer(auto number) {
  return ':' + to_string(number) + "\r\n";
}

Bytes answer_in(registers::Draft& draft, const Request& request) {
  const auto result = run(draft, encode(request));
  return result ? Bytes(decode_answer(*result)->reply) : result.error().message;
}

Request request_for(const Line& line) {
  Request request{.is_whole_database = true};
  request.commands.emplace_back(line.begin(), line.end());
  return request;
}

/// Runs commands on a register whose pages are stored apart.
struct Database {
  Bytes operator()(const Line& line) { return ask(request_for(line)); }
  Bytes ask(const Request& request) {
    Bytes reply;
    stored.round([&](registers::Draft& draft) {
      draft.set_large_changes(has_large_changes);
      reply = answer_in(draft, request);
      REQUIRE_FALSE(draft.is_stuck());
      changed_bytes = draft.pages().change_bytes();
      records = draft.size();
    });
    return reply;
  }

  registers::Stored stored{.page_bytes = limits::register_page_bytes};
  bool has_large_changes = true;
  std::size_t changed_bytes = 0;
  std::size_t records = 0;
};

bool bit_of(const Bytes& text, std::size_t at) {
  return at / 8 < text.size() && (text[at / 8] >> (7 - at % 8) & 1) != 0;
}

void set_bit(Bytes& text, std::size_t at, bool bit) {
  text.resize(std::max(text.size(), at / 8 + 1));
  if (bit_of(text, at) != bit) text[at / 8] = static_cast<char>(text[at / 8] ^ (0x80 >> at % 8));
}

/// Sends random commands to a database, and compares the answers with those for plain strings.
class Trial {
 public:
  explicit Trial(std::uint64_t seed) : random_(seed) {}

  void step() {
    constexpr std::array steps = {&Trial::set,      &Trial::append,   &Trial::setrange,
                                  &Trial::setbit,   &Trial::setbit,   &Trial::bitfield,
                                  &Trial::getrange, &Trial::bitcount, &Trial::bitpos,
                                  &Trial::bitpos,   &Trial::bitop,    &Trial::move};
    redis_.has_large_changes = ++steps_ > 40;  // the first strings are those of an older release
    const Bytes key = some_key();
    (this->*steps[random_.below(steps.size())])(key);
    expect({"get", key}, model_.contains(key) ? bulk(model_[key]) : "$-1\r\n");
    expect({"strlen", key}, integer(text(key).size()));
  }

  void end() {
    expect({"del", "a", "b", "c"}, integer(model_.size()));
    CHECK(redis_.records == 0);
  }

 private:
  void expect(const Line& line, const Bytes& answer) {
    const bool is_right = redis_(line) == answer;
    REQUIRE_MESSAGE(is_right, line[0], " in step ", steps_);
  }
  Bytes some_key() { return Bytes(1, static_cast<char>('a' + random_.below(3))); }
  [[nodiscard]] Bytes text(const Bytes& key) const {
    return model_.contains(key) ? model_.at(key) : Bytes();
  }
  /// Prefers the places at which a chunk ends, or the form of a string changes.
  std::size_t some_offset() {
    if (random_.below(4) == 0) return random_.below(12 * chunk_bytes);
    const std::size_t edge =
        random_.below(40) == 0 ? limits::redis_set_in_head_bytes : random_.below(12) * chunk_bytes;
    return std::max<std::size_t>(edge + random_.below(7), 3) - 3;
  }
  std::size_t some_bit() { return 8 * some_offset() + random_.below(8); }
  Bytes some_text(std::size_t size) {
    Bytes out;
    while (out.size() < size) {
      const std::size_t run_bytes = 1 + random_.below(random_.below(2) == 0 ? 9 : 3 * chunk_bytes);
      const auto kind = random_.below(3);
      out.append(run_bytes, static_cast<char>(kind == 0 ? random_.below(256) : 255 * (kind - 1)));
    }
    return out.substr(0, size);
  }
  Bytes some_part() { return some_text(1 + random_.below(random_.below(2) == 0 ? 9 : 20'000)); }

  void set(const Bytes& key) {
    const Bytes old = model_.contains(key) ? bulk(model_[key]) : "$-1\r\n";
    const std::size_t more = random_.below(8) == 0 ? limits::redis_set_in_head_bytes : 0;
    expect({"set", key, model_[key] = some_text(some_offset() + more), "get"}, old);
  }
  void append(const Bytes& key) {
    const Bytes part = some_part();
    expect({"append", key, part}, integer((model_[key] += part).size()));
  }
  void setrange(const Bytes& key) {
    const std::size_t offset = some_offset();
    const Bytes part = some_part();
    Bytes& own = model_[key];
    own.resize(std::max(own.size(), offset + part.size()));
    own.replace(offset, part.size(), part);
    expect({"setrange", key, to_string(offset), part}, integer(own.size()));
  }
  void setbit(const Bytes& key) {
    const std::size_t at = some_bit();
    const std::uint64_t bit = random_.below(2);
    const Bytes old = integer(bit_of(text(key), at) ? 1 : 0);
    expect({"getbit", key, to_string(at)}, old);
    expect({"setbit", key, to_string(at), to_string(bit)}, old);
    set_bit(model_[key], at, bit == 1);
  }
  void bitfield(const Bytes& key) {
    Line line = {"bitfield", key};
    Bytes answer = "*4\r\n";
    Bytes& own = model_[key];
    const std::size_t near = some_bit();
    for (const BytesView action : {"get", "incrby", "get", "set"}) {
      const std::size_t width = 1 + random_.below(63);
      const std::size_t at = random_.below(4) == 0 ? some_bit() : near + random_.below(40);
      const std::uint64_t operand = random_.below(1ULL << width);
      std::uint64_t old = 0;
      for (std::size_t i = 0; i < width; ++i) old = 2 * old + (bit_of(own, at + i) ? 1 : 0);
      const std::uint64_t now = action == "set" ? operand : (old + operand) % (1ULL << width);
      line.insert(line.end(), {Bytes(action), 'u' + to_string(width), to_string(at)});
      answer += integer(action == "incrby" ? now : old);
      if (action == "get") continue;
      line.push_back(to_string(operand));
      for (std::size_t i = 0; i < width; ++i)
        set_bit(own, at + i, (now >> (width - 1 - i) & 1) != 0);
    }
    expect(line, answer);
  }
  void getrange(const Bytes& key) {
    const std::size_t first = some_offset();
    const std::size_t last = first + some_offset();
    const Bytes own = text(key);
    expect({"getrange", key, to_string(first), to_string(last)},
           bulk(own.substr(std::min(first, own.size()), last - first + 1)));
  }
  void bitcount(const Bytes& key) {
    const std::size_t first = some_bit();
    const std::size_t last = first + some_bit() % (30 * chunk_bytes);
    const Bytes own = text(key);
    std::size_t ones = 0;
    for (std::size_t at = first; at <= last; ++at) ones += bit_of(own, at) ? 1U : 0U;
    expect({"bitcount", key, to_string(first), to_string(last), "bit"}, integer(ones));
  }
  void bitpos(const Bytes& key) {
    if (!model_.contains(key)) return;
    const Bytes& own = model_[key];
    const std::uint64_t bit = random_.below(2);
    const std::size_t first = some_bit();
    const std::size_t last = first + some_bit() % (30 * chunk_bytes);
    const std::size_t end = std::min(last + 1, 8 * own.size());
    std::size_t at = first;
    while (at < end && bit_of(own, at) != (bit == 1)) ++at;
    expect({"bitpos", key, to_string(bit), to_string(first), to_string(last), "bit"},
           at < end ? integer(at) : integer(-1));
  }
  void bitop(const Bytes& key) {
    const Line line = {"bitop", std::array{"and", "or", "xor"}[random_.below(3)], key, some_key(),
                       some_key()};
    Bytes left = text(line[3]);
    Bytes right = text(line[4]);
    left.resize(std::max(left.size(), right.size()));
    right.resize(left.size());
    const char kind = line[1][0];
    std::ranges::transform(left, right, left.begin(), [kind](char one, char other) {
      return static_cast<char>(kind == 'a' ? one & other : kind == 'o' ? one | other : one ^ other);
    });
    expect(line, integer(left.size()));
    model_[key] = left;
    if (left.empty()) model_.erase(key);
  }
  void move(const Bytes& key) {
    const Bytes from = some_key();
    if (from == key || !model_.contains(from)) {
      return expect({"del", key}, integer(model_.erase(key)));
    }
    model_[key] = model_[from];
    if (const auto way = random_.below(3); way == 0) {
      expect({"copy", from, key, "replace"}, integer(1));
    } else if (way == 1) {
      const Bytes dump = redis_({"dump", from});
      const std::size_t first = dump.find('\n') + 1;
      expect({"restore", key, "0", dump.substr(first, dump.size() - first - 2), "replace"},
             "+OK\r\n");
    } else {
      expect({"rename", from, key}, "+OK\r\n");
      model_.erase(from);
    }
  }

  Random random_;
  Database redis_;
  std::map<Bytes, Bytes> model_;
  int steps_ = 0;
};

}  // namespace

TEST_CASE("long strings: random commands answer as on plain strings") {
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    CAPTURE(seed);
    Trial trial(seed);
    for (int i = 0; i < 500; ++i) trial.step();
    trial.end();
  }
}

TEST_CASE("long strings: a small command on 3 MB touches a few pages") {
  Database redis;
  redis({"set", "k", Bytes(3'000'000, 'x')});
  for (const Line& line : std::vector<Line>{{"setbit", "k", "12000000", "1"},
                                            {"bitfield", "k", "incrby", "u8", "#2000000", "1"},
                                            {"setrange", "k", "1000000", "text"},
                                            {"append", "k", "text"},
                                            {"getbit", "k", "5000000"},
                                            {"getrange", "k", "2500000", "2500100"},
                                            {"bitcount", "k", "100000", "100100"},
                                            {"bitpos", "k", "1", "700000"},
                                            {"strlen", "k"},
                                            {"expire", "k", "100"},
                                            {"type", "k"},
                                            {"object", "encoding", "k"},
                                            {"memory", "usage", "k"},
                                            {"set", "k", "new", "ifeq", "old"},
                                            {"rename", "k", "new"},
                                            {"del", "new"}}) {
    CAPTURE(line[0]);
    CHECK_FALSE(redis(line).starts_with('-'));
    CHECK(redis.changed_bytes < 2 * chunk_bytes);
    CHECK(redis.stored.loaded < (line[0] == "del" ? 20 : 8));
  }
  CHECK(redis.records == 0);
}

TEST_CASE("long strings: zeros take no room, up to the length that Redis allows") {
  Database redis;
  CHECK(redis({"setbit", "k", "4294967295", "0"}) == integer(0));
  CHECK(redis.records == 2);
  CHECK(redis({"strlen", "k"}) == integer(longest_string_bytes));
  CHECK(redis({"append", "k", "x"}) == '-' + Bytes(string_too_long) + "\r\n");
  CHECK(redis({"rpush", "list", "element"}) == integer(1));
  CHECK(redis({"bitpos", "k", "1"}) == integer(-1));
  CHECK(redis({"setbit", "k", "3000000000", "1"}) == integer(0));
  CHECK(redis({"copy", "k", "copy"}) == integer(1));
  CHECK(redis.records == 8);
  CHECK(redis({"bitpos", "copy", "1"}) == integer(3'000'000'000));
  CHECK(redis({"bitcount", "copy"}) == integer(1));
  CHECK(redis({"getrange", "copy", "-2", "-1"}) == bulk(Bytes(2, '\0')));
  CHECK(redis({"lcs", "k", "missing"}) == bulk(""));
  CHECK(redis({"bitop", "not", "copy", "k"}).starts_with("-ERR the sources"));
  for (const Line& line : std::vector<Line>{{"get", "k"},
                                            {"getdel", "k"},
                                            {"getex", "k", "px", "1"},
                                            {"getset", "k", "new"},
                                            {"mget", "missing", "k"},
                                            {"getrange", "k", "0", "-1"},
                                            {"dump", "k"},
                                            {"sort", "list", "by", "no", "get", "k*"}}) {
    CAPTURE(line[0]);
    if (line[0] == "sort") redis({"rename", "k", "kelement"});
    CHECK(redis(line) ==
          "-ERR one command may read at most 256 MiB of strings; read them in parts with "
          "GETRANGE\r\n");
  }
  CHECK(redis({"del", "kelement", "copy"}) == integer(2));
  CHECK(redis({"lrange", "list", "0", "-1"}) == "*1\r\n" + bulk("element"));
}

TEST_CASE("long strings: every command sees a string in chunks as a string") {
  Database redis;
  const Bytes text = Bytes(40'000, '1') + "2";
  redis({"append", "k", text});
  REQUIRE(redis.records > 2);
  CHECK(redis({"type", "k"}) == "+string\r\n");
  CHECK(redis({"scan", "0", "type", "string"}).ends_with("*1\r\n" + bulk("k")));
  CHECK(redis({"dbsize"}) == integer(1));
  CHECK(redis({"object", "encoding", "k"}) == bulk("raw"));
  CHECK(redis({"memory", "usage", "k"}) == integer(text.size() + 17));
  CHECK(redis({"mget", "k", "k"}) == "*2\r\n" + bulk(text) + bulk(text));
  CHECK(redis({"eval", "return redis.call('get', 'k')", "0"}) == bulk(text));
  CHECK(redis({"incr", "k"}) == '-' + Bytes(not_an_integer) + "\r\n");
  CHECK(redis({"incrbyfloat", "k", "1"}) == '-' + Bytes(not_a_number) + "\r\n");
  CHECK(redis({"pfadd", "k", "element"}).starts_with("-WRONGTYPE"));
  CHECK(redis({"lpush", "k", "element"}).starts_with("-WRONGTYPE"));
  redis({"set", "short", "x12"});
  CHECK(redis({"lcs", "k", "short"}) == bulk("12"));
  redis({"rpush", "list", ""});
  CHECK(redis({"sort", "list", "by", "k*", "alpha", "get", "k*"}) == "*1\r\n" + bulk(text));
  CHECK(redis({"set", "k", "new", "ifeq", Bytes(text.size(), '1')}) == "$-1\r\n");
  CHECK(redis({"set", "k", "new", "ifeq", text}) == "+OK\r\n");
  CHECK(redis.records == 4);
}

TEST_CASE("long strings: changes keep the expiry, and the chunks expire with their key") {
  Database redis;
  redis({"set", "k", "short", "px", "100"});
  redis({"setrange", "k", "100000", "far"});
  redis({"setbit", "k", "0", "1"});
  redis({"copy", "k", "copy"});
  redis({"rename", "k", "renamed"});
  redis({"set", "whole", Bytes(2'000'000, 'x'), "px", "100"});
  for (const char* key : {"copy", "renamed", "whole"}) CHECK(redis({"pttl", key}) == integer(100));
  redis({"pexpire", "copy", "50"});
  redis.stored.now += std::chrono::milliseconds(100);
  CHECK(redis({"exists", "copy", "renamed", "whole"}) == integer(0));
  CHECK(redis.records == 0);
}

TEST_CASE("long strings: WATCH notices the change of one bit") {
  Database redis;
  redis({"setbit", "k", "1000000", "1"});
  const Line get = {"getbit", "k", "5"};
  Request watching = request_for(get);
  watching.is_transaction = true;
  watching.watched.push_back({.key = "k", .revision = redis.stored.contents().revision});
  redis({"setbit", "k", "5", "0"});
  CHECK(redis.ask(watching) == "*1\r\n" + integer(0));
  redis({"setbit", "k", "5", "1"});
  CHECK(redis.ask(watching) == "*-1\r\n");
}

TEST_CASE("long strings: nothing is stored in chunks until all nodes can read them") {
  Database redis;
  redis.has_large_changes = false;
  redis({"set", "k", Bytes(2'000'000, 'x')});
  redis({"setbit", "k", "0", "1"});
  CHECK(redis.records == 1);
  redis.has_large_changes = true;
  redis({"setbit", "k", "0", "0"});
  CHECK(redis.records == 1 + chunks_for(2'000'000));
}

TEST_CASE("long strings: every command ends, whichever page is missing") {
  Database redis;
  redis({"append", "k", Bytes(50'000, 'x')});
  for (const Line& line : std::vector<Line>{{"get", "k"},
                                            {"setrange", "k", "8000", Bytes(9000, 'y')},
                                            {"bitfield", "k", "set", "u32", "65530", "7"},
                                            {"bitcount", "k"},
                                            {"bitpos", "k", "1", "8191"},
                                            {"bitop", "and", "new", "k", "k"},
                                            {"lcs", "k", "k"},
                                            {"copy", "k", "new"},
                                            {"dump", "k"}}) {
    CAPTURE(line[0]);
    const Bytes expected = Database(redis)(line);
    for (int present = 0;; ++present) {
      REQUIRE(present < 20);
      int left = present;
      const Register root = redis.stored.contents();
      registers::Draft draft(root, {.roles = redis::record_roles,
                                    .key = "key",
                                    .stored_through = root.page_counter,
                                    .source = [&](const PageName& page) -> Result<Bytes> {
                                      return left-- > 0 ? redis.stored.pages.at(page.number)
                                                        : Bytes();
                                    }});
      const bool is_right = answer_in(draft, request_for(line)) == expected;
      if (draft.is_stuck()) continue;
      CHECK(is_right);
      break;
    }
  }
}

}  // namespace coterie::redis::long_strings_test
