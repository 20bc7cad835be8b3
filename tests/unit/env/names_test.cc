#include "base/env/names.h"

#include <doctest/doctest.h>

#include <chrono>
#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/env/uv/look_up.h"
#include "tests/unit/env/sides.h"
#include "tests/unit/node/hand_time.h"

namespace coterie {
namespace {

using namespace std::chrono_literals;

/// A name service that answers only when the test says so.
class HeldResolver final : public Resolver {
 public:
  void resolve(const Address& name, Done done) override {
    asked.emplace_back(name.host, std::move(done));
  }
  void answer(const std::string& host) { take()(std::vector<Address>{{.host = host, .port = 0}}); }
  void fail_next() { take()(fail(ErrorCode::not_found, "no such name")); }

  std::deque<std::pair<std::string, Done>> asked;

 private:
  Done take() {
    Done done = std::move(asked.front().second);
    asked.pop_front();
    return done;
  }
};

struct Bench {
  HandClock clock;
  HandTimers timers{clock};
  HeldResolver resolver;
  Names names{clock, timers, resolver};

  /// Looks up `name`. The address or the error is written to `into` as soon as it is known.
  void look_up(std::string& into, const Address& name = {.host = "db1", .port = 7400}) {
    names.look_up(name, [&into](Result<std::vector<Address>> found) {
      into = found ? found->front().text() : found.error().message;
    });
  }
};

const Address gossip{.host = "db1", .port = 7402};

}  // namespace

TEST_CASE("names: whoever connects asks anew, and all who ask at once share an answer") {
  Bench bench;
  std::string first;
  std::string second;
  bench.look_up(first);
  bench.look_up(second);
  CHECK(bench.resolver.asked.size() == 1);
  bench.resolver.answer("10.0.0.1");
  CHECK(first == "10.0.0.1:7400");
  CHECK(second == "10.0.0.1:7400");
  bench.timers.advance(5s);
  bench.look_up(second);
  REQUIRE(bench.resolver.asked.size() == 1);
  bench.resolver.answer("10.0.0.2");
  CHECK(second == "10.0.0.2:7400");
}

TEST_CASE("names: a dead name service delays only what it has never answered") {
  Bench bench;
  std::string known;
  bench.look_up(known);
  bench.resolver.answer("10.0.0.1");
  bench.timers.advance(1h);
  known.clear();
  bench.look_up(known);
  std::string unknown;
  bench.look_up(unknown, {.host = "db2", .port = 1});
  bench.timers.advance(200ms);
  CHECK(known == "10.0.0.1:7400");
  CHECK(unknown.empty());
  bench.resolver.fail_next();
  bench.look_up(known);
  bench.resolver.fail_next();
  CHECK(unknown == "no such name");
  std::string numeric;
  bench.look_up(numeric, {.host = "::1", .port = 2});
  CHECK(numeric.empty());  // look_up() never calls back before it has returned
  bench.timers.advance(0s);
  CHECK(numeric == "[::1]:2");
}

TEST_CASE("names: packets go to what is known, and a doubted name is asked for each second") {
  Bench bench;
  CHECK_FALSE(bench.names.find(gossip));
  bench.resolver.answer("10.0.0.1");
  for (int i = 0; i < 30; ++i) {
    CHECK(bench.names.find(gossip)->text() == "10.0.0.1:7402");
    bench.timers.advance(1s);
  }
  CHECK(bench.resolver.asked.empty());
  bench.names.doubt(gossip);
  CHECK(bench.names.find(gossip)->text() == "10.0.0.1:7402");
  REQUIRE(bench.resolver.asked.size() == 1);
  bench.resolver.answer("10.0.0.1");  // the name service still has the old address
  bench.timers.advance(1s);
  CHECK(bench.names.find(gossip));
  REQUIRE(bench.resolver.asked.size() == 1);
  bench.resolver.answer("10.0.0.9");
  CHECK(bench.names.find(gossip)->text() == "10.0.0.9:7402");
  CHECK(bench.names.find({.host = "10.1.1.1", .port = 3})->text() == "10.1.1.1:3");
}

TEST_CASE("names: nobody is called once they are gone") {
  HandClock clock;
  HandTimers timers(clock);
  HeldResolver resolver;
  std::optional<Names> names(std::in_place, clock, timers, resolver);
  int calls = 0;
  names->look_up(gossip, [&calls](const auto&) { ++calls; });
  names->look_up({.host = "::1", .port = 1}, [&calls](const auto&) { ++calls; });
  names.reset();
  resolver.answer("10.0.0.1");
  timers.advance(1s);
  CHECK(calls == 0);
}

TEST_CASE("datagrams: a name is resolved on the way, and one socket serves both kinds of IP") {
  test::RealSide side;
  struct Heard final : DatagramHandler {
    void on_datagram(const Address& from, BytesView packet) override {
      last = from;
      bytes = packet;
    }
    Address last;
    Bytes bytes;
  } here;
  Heard there;
  const auto wide = UvDatagrams::open(side.loop(), {.host = "::", .port = 0}, here);
  const auto narrow = UvDatagrams::open(side.loop(), {.host = "127.0.0.1", .port = 0}, there);
  REQUIRE(narrow);
  if (!wide) return;  // this machine has no IPv6
  const Address to{.host = "localhost", .port = (*narrow)->address().port};
  CHECK(side.until([&] {
    (*wide)->send(to, "hello");
    return there.bytes == "hello";
  }));
  (*narrow)->send({.host = "127.0.0.1", .port = (*wide)->address().port}, "back");
  CHECK(side.until([&] { return here.bytes == "back"; }));
  CHECK(here.last == (*narrow)->address());
}

TEST_CASE("a look-up at the start waits for so long and no longer") {
  CHECK(look_up({.host = "::1", .port = 7}, 0s)->front().text() == "[::1]:7");
  CHECK(look_up({.host = "localhost", .port = 7}, 10s)->front().text() == "127.0.0.1:7");
  const auto late = look_up({.host = "no-such-host.invalid", .port = 7}, 0s);
  REQUIRE_FALSE(late);
  CHECK(late.error().message.find("no-such-host.invalid") != std::string::npos);
}

}  // namespace coterie
