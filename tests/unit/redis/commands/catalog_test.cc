// Tests of the register with the scripts and functions, of FCALL at the owner, and of notices.

#include "node/ports/redis/lua/catalog.h"

#include <doctest/doctest.h>

#include "base/limits/redis_limits.h"
#include "node/ports/redis/lua/script.h"
#include "redis_formats/record_roles.h"
#include "tests/unit/redis/commands/session.h"

namespace coterie::redis::test {
namespace {

struct StoredCatalog {
  Bytes ask(std::vector<BytesView> words, bool only_reads = false) {
    registers::Draft draft(stored.empty() ? Register{} : *decode_register("key", stored),
                           {.roles = redis::record_roles, .key = "key"});
    const Request request{.only_reads = only_reads, .commands = {std::move(words)}};
    const auto result = run_catalog(draft, encode(request));
    if (!result) return result.error().message;
    draft.finish();
    is_changed = draft.is_changed();
    stored = encode_register("key", draft.close({.counter = 1}));
    return *result;
  }

  Bytes stored;
  bool is_changed = false;
};

Bytes library_with(const Bytes& name, const Bytes& body, const Bytes& before = "") {
  return "#!lua name=" + name + "\n" + before + " redis.register_function('" + name +
         "', function(keys) " + body + " end)";
}

TEST_CASE_FIXTURE(StoredCatalog, "the catalog forgets the script that was loaded first") {
  const auto script = [](char letter) {
    return Bytes(limits::redis_known_script_bytes / 3, letter);
  };
  for (const char letter : {'a', 'b', 'c', 'd'}) ask({"keep-script", script(letter)});
  const Bytes first = lua::sha1_hex(script('a'));
  const Bytes second = lua::sha1_hex(script('b'));
  CHECK(ask({"have-scripts", first, second}) == "01");
  ask({"keep-script", script('b')});
  CHECK_FALSE(is_changed);
  ask({"forget-scripts"});
  CHECK(ask({"find-script", second}).empty());
  ask({"keep-script", ""});
  CHECK(ask({"find-script", lua::sha1_hex("")}) == "+");
}

TEST_CASE_FIXTURE(StoredCatalog, "a reader gets the libraries only if they have changed") {
  ask({"function", "load", library_with("a", "")});
  const CatalogState first = decode_catalog_state(ask({"read", ""})).value();
  CHECK(first.libraries.value().at(0).functions.at(0).name == "a");
  ask({"function", "load", "replace", library_with("a", "")});
  CHECK_FALSE(is_changed);
  CHECK_FALSE(decode_catalog_state(ask({"read", first.fingerprint})).value().libraries);
  ask({"function", "flush"});
  CHECK(decode_catalog_state(ask({"read", first.fingerprint})).value().libraries.value().empty());
}

TEST_CASE_FIXTURE(StoredCatalog, "a library that is refused leaves the old one in place") {
  ask({"function", "load", library_with("a", "")});
  const auto refusal_of = [this](const Bytes& code) {
    const Bytes reply = ask({"function", "load", "replace", library_with("a", "", code)});
    CHECK_FALSE(is_changed);
    return reply;
  };
  CHECK(refusal_of("while true do end").contains("too long"));
  CHECK(refusal_of("redis.call('ping')").contains("Error registering"));
  CHECK(refusal_of("redis.register_function(('a'):rep(1e6), type)").contains("too long"));
  CHECK(refusal_of(Bytes(limits::redis_script_bytes, ' ')).contains("more than"));
  CHECK(ask({"function", "flush"}, true).contains("malformed"));
  CHECK(ask({"forget-scripts"}, true).contains("malformed"));
}

TEST_CASE_FIXTURE(StoredCatalog, "all libraries together have a limit") {
  const Bytes filler(limits::redis_script_bytes - 100, ' ');
  Bytes reply;
  for (char name = 'a'; name <= 'i'; ++name) {
    CHECK_FALSE(reply.starts_with('-'));
    reply = ask({"function", "load", library_with(Bytes(1, name), "", filler)});
  }
  CHECK(reply.contains("all libraries together"));
}

TEST_CASE("a function can register nothing, and its library can call no command") {
  const auto called = [](const Bytes& code) { return Session().run({"fcall", code, "1", "k"}); };
  CHECK(called("a\n" + library_with("a", "return keys[1]")) == "$1\r\nk\r\n");
  CHECK(called("a\n" + library_with("a", "redis.register_function('b', type)"))
            .contains("only be called on FUNCTION LOAD"));
  CHECK(called("a\n" + library_with("a", "", "redis.call('set', 'k', 1)")).starts_with('-'));
  CHECK(called("a\n" + library_with("a", "return KEYS")).contains("nonexistent global"));
  CHECK(called("b\n" + library_with("a", "")).contains("not found"));
  CHECK(called("a").contains("not found"));
}

TEST_CASE("a plain message keeps the encoding that older nodes read") {
  Bytes bytes;
  append_notice(bytes, {.subject = "c", .text = "m"});
  CHECK(bytes == "\1c\1m");
}

TEST_CASE("a message cannot pass for an event") {
  Bytes event;
  append_notice(event, {.kind = Notice::Kind::event});
  ByteReader parts(event);
  const Notice forged{.subject = parts.sized(), .text = parts.sized()};
  Bytes bytes;
  append_notice(bytes, forged);
  ByteReader reader(bytes);
  CHECK(read_notice(reader) == forged);
  CHECK(reader.finished());
}

TEST_CASE("the event setting needs a class and a kind of channel") {
  CHECK(normal_event_setting("EKx$gtg") == "g$xtKE");
  CHECK(normal_event_setting("KgEA") == "AKE");
  CHECK_FALSE(normal_event_setting("En"));
  CHECK_FALSE(announces_any("KE"));
  CHECK_FALSE(announces("A", EventClass::list));
  CHECK_FALSE(announces("AE", EventClass::flush));
  CHECK(announces("AE", EventClass::list));
}

TEST_CASE("events beyond their limit are dropped, and the command takes effect") {
  registers::Draft draft({}, {.roles = redis::record_roles, .key = "key"});
  const Bytes key(limits::redis_event_bytes / 3, 'k');
  const Request request{
      .is_transaction = true,
      .commands = {{"incr", key}, {"incr", key}, {"incr", key}, {"publish", "channel", "message"}},
      .wants_events = true};
  const Bytes result = run(draft, encode(request)).value();
  const Answer answer = decode_answer(result).value();
  CHECK(answer.reply == "*4\r\n:1\r\n:2\r\n:3\r\n:0\r\n");
  std::vector<BytesView> texts;
  ByteReader reader(answer.published);
  while (const auto notice = read_notice(reader)) texts.push_back(notice->text);
  CHECK(texts == std::vector<BytesView>{"incrby", "incrby", "message"});
}

}  // namespace
}  // namespace coterie::redis::test
