#include <doctest/doctest.h>

#include <array>

#include "base/limits/redis_limits.h"
#include "node/ports/redis/lua/pattern_steps.h"
#include "redis_formats/record_roles.h"
#include "tests/unit/redis/commands/session.h"

namespace coterie::redis::test {
namespace {

Bytes evaluated(const Bytes& script, Version version = Version::resp2) {
  return Session(version).run({"eval", script, "1", "{a}key", "word"});
}

TEST_CASE("the values of a script become answers") {
  CHECK(evaluated("return {KEYS[1], ARGV[1], 3.9, true, false, nil, 1}") ==
        "*5\r\n$6\r\n{a}key\r\n$4\r\nword\r\n:3\r\n:1\r\n$-1\r\n");
  CHECK(evaluated("return redis.status_reply('a\\r\\nb')") == "+a  b\r\n");
  CHECK(evaluated("return redis.error_reply('MY fault')") == "-MY fault\r\n");
  CHECK(evaluated("redis.setresp(3) return {map={a=true}}", Version::resp3) ==
        "%1\r\n$1\r\na\r\n#t\r\n");
  CHECK(evaluated("return redis.call('time')") == "*2\r\n$4\r\n1000\r\n$1\r\n0\r\n");
  CHECK(evaluated("return redis.sha1hex('abc')")
            .contains("a9993e364706816aba3e25717850c26c9cd0d89d"));
  CHECK(evaluated("return bit.tohex(255, -2^31)") == "$8\r\n000000FF\r\n");
}

TEST_CASE("a script that is compiled already answers as before") {
  Session session;
  for (const Bytes script : {"local n = 0 n = n + 1 return n", "\nreturn nothing", "return ("}) {
    const Bytes first = session.run({"eval", script, "0"});
    CHECK(session.run({"eval", script, "0"}) == first);
  }
}

TEST_CASE("nothing that a script has changed stays for the next one") {
  const Bytes look =
      "local seen = {tostring(getmetatable(math)), type(getmetatable('').__index.len), "
      "type(getmetatable(_G).__newindex), type(redis.call), type(unpack), type(cjson.decode), "
      "tostring(rawget(_G, 'kept')), tostring(table.kept), #KEYS, #ARGV} "
      "return table.concat(seen, ' ')";
  Session session;
  const Bytes first = session.run({"eval", look, "0"});
  REQUIRE(first.contains("nil function function function function function nil nil 0 0"));
  for (const Bytes script :
       {"setmetatable(math, {})", "getmetatable('').__index = {}", "string.len = 1",
        "getmetatable(_G).__newindex = nil", "setmetatable(_G, nil)", "redis.call = 1",
        "redis = nil", "unpack = nil", "cjson.decode = nil", "rawset(_G, 'kept', 1)",
        "table.kept = 1 error('after a change')", "table.kept, table.sort = table.sort, nil",
        "KEYS[1] = 1 ARGV = {1}", "table.kept = 1 while true do end"}) {
    CAPTURE(script);
    (void)session.run({"eval", script, "0"});
    CHECK(session.run({"eval", look, "0"}) == first);
  }
}

TEST_CASE("a shared table that a script has grown and emptied does not stay for ever") {
  Session session;
  const auto heap_kib = [&] {
    return std::stoi(session.run({"eval", "return gcinfo()", "0"}).substr(1));
  };
  (void)session.run(
      {"eval", "for i=1,30000 do math[i]=1 end for i=1,30000 do math[i]=nil end", "0"});
  int scripts = 0;
  while (heap_kib() > 400 && scripts < 5000) ++scripts;
  CHECK(scripts < 5000);
}

TEST_CASE("scripts share an interpreter, but not their limits") {
  Session session;
  const std::vector<Bytes> address = {"eval", "return tostring(string)", "0"};
  const Bytes first = session.run(address);
  for (int i = 0; i < 150; ++i) {
    CHECK(session.run({"eval", "return #string.rep(ARGV[1], 5000)", "0", Bytes(100, 'a')}) ==
          ":500000\r\n");
  }
  CHECK(session.run(address) == first);
}

TEST_CASE("without transactions, a script reaches only the keys with its hash tag") {
  CHECK(evaluated("return redis.call('set', '{a}other', 1)") == "+OK\r\n");
  CHECK(evaluated("return redis.call('set', '{b}key', 1)").contains("non local key"));
  CHECK(evaluated("return redis.call('flushdb')").contains("needs an atomic database"));
  CHECK(evaluated("return redis.call('eval', 'return 1', 0)").contains("not allowed"));
  CHECK(evaluated("#!lua flags=no-writes\nredis.call('del', KEYS[1])").contains("read-only"));
  CHECK(Session().run({"eval", "return redis.call('get', 'a')", "0"}).contains("non local key"));
}

TEST_CASE("a script reaches nothing outside its interpreter") {
  for (const char* name : {"io", "os", "debug", "require", "package", "dofile", "loadfile", "load",
                           "loadstring", "newproxy", "coroutine", "print"}) {
    CHECK(evaluated(Bytes("return ") + name).contains("nonexistent global variable"));
  }
  CHECK(evaluated("\033Lua").contains("bytecode"));
  CHECK(evaluated("string.kept = 1 return string.kept") == ":1\r\n");
  CHECK(evaluated("return string.kept") == "$-1\r\n");
}

TEST_CASE("a script that exceeds a limit fails as a whole") {
  for (const Bytes script : {
           "while true do end",
           "while true do pcall(function() while true do end end) end",
           "local function f() while true do end end xpcall(f, f)",
           "while true do pcall(error) end",
           "while true do redis.call('exists', KEYS[1]) end",
           "local s = 'x' while true do pcall(function() s = s .. s end) end",
           "local s = ('x'):rep(1e5) while true do s:upper() end",
           "string.rep('', 2^31 - 1)",
           "table.insert({}, -2^31 + 1, 1)",
           "unpack({}, -2^31, 2^31 - 1)",
           "string.find(('a'):rep(60), ('a*'):rep(30) .. 'b')",
           "string.gsub(('a'):rep(1e5), ('a?'):rep(1e5), '')",
           "string.find(('a'):rep(2e6), ('a'):rep(1e6) .. 'b', 1, true)",
           "local t = {} for i = 1, 60 do t = {t, t} end cjson.encode(t)",
           "local t = {('x'):rep(1e3)} for i = 1, 60 do t = {t, t} end return t",
           "local t = {} t[1] = t return t",
           "local t = {} for i = 1, 9 do t[i] = t end cmsgpack.pack(t)",
           "local s, t = ('x'):rep(1e6), {} for i = 1, 100 do t[i] = s end cmsgpack.pack(t)",
           "while true do struct.size((' '):rep(1e4)) end",
       }) {
    CAPTURE(script);
    CHECK(evaluated(script).ends_with("nothing was changed"));
  }
  CHECK(evaluated("local function f() return 1 + f() end f()").starts_with("-ERR"));
  CHECK(evaluated(Bytes(limits::redis_script_bytes, ' ')) == "$-1\r\n");
  CHECK(evaluated(Bytes(limits::redis_script_bytes + 1, ' ')).starts_with("-ERR Error compiling"));
}

TEST_CASE("the records that a script's commands search count as its steps") {
  CHECK(evaluated("for i = 1, 1000 do redis.call('rpush', KEYS[1], i) end "
                  "for i = 1, 10000 do redis.call('lpos', KEYS[1], 'absent') end")
            .ends_with("nothing was changed"));
}

TEST_CASE("ordinary work fits into the limits of a script") {
  CHECK(evaluated("local n = 0 for i = 1, 1e6 do n = n + 1 end return n") == ":1000000\r\n");
  CHECK(evaluated("local t = {} for w in ('word,'):rep(1e4):gmatch('[^,]+') do table.insert(t, w) "
                  "end table.sort(t) return #cjson.decode(cjson.encode(t))") == ":10000\r\n");
}

TEST_CASE("a script may pass a command as many arguments as unpack() gives") {
  std::vector<Bytes> words{"eval", "return redis.call('rpush', KEYS[1], unpack(ARGV))", "1", "k"};
  words.resize(words.size() + 7997, "item");
  CHECK(Session().run(words) == ":7997\r\n");
}

TEST_CASE("a script gets the members of a set in order, even with BY nosort") {
  CHECK(evaluated("redis.call('sadd', KEYS[1], 'd', 'b', 'e', 'a', 'c') "
                  "return table.concat(redis.call('sort', KEYS[1], 'by', 'nosort'))") ==
        "$5\r\nabcde\r\n");
}

TEST_CASE("a script whose commands take long ends early") {
  static Duration used;
  const auto outcome = [](const char* script) {
    registers::Draft draft({}, {.roles = redis::record_roles, .key = "key"});
    const auto slow_clock = [] { return used += std::chrono::milliseconds(10); };
    return run(draft, encode(Request{.commands = {{"eval", script, "1", "k"}}}), slow_clock);
  };
  CHECK(outcome("for i = 1, 10 do redis.call('bitcount', KEYS[1]) end"));
  const auto ended = outcome("for i = 1, 200 do redis.call('bitcount', KEYS[1]) end");
  REQUIRE_FALSE(ended);
  CHECK(ended.error().message.contains("too long"));
}

TEST_CASE("the steps of a pattern count only the parts that Lua reaches") {
  const auto reaches_rest = [](const Bytes& text, const Bytes& pattern) {
    return lua::pattern_steps(
               {.text = text + Bytes(50, '~'), .pattern = "^" + pattern + "~*~*~*~*!"}, 10'000) >
           10'000;
  };
  for (const auto& [pattern, good, bad] :
       std::initializer_list<std::array<Bytes, 3>>{{"%d+%S", "12x", "12 "},
                                                   {"[]a-c%.-]+", "]b.-", "d"},
                                                   {"[^%a]", "1", "a"},
                                                   {"%b()", "(())", "(()"},
                                                   {"((a)b)%2%1", "abaab", "ababa"},
                                                   {".%f[%d].", "a1", "11"},
                                                   {"a-b?()$", "aa$", "bb$"}}) {
    CHECK(reaches_rest(good, pattern));
    CHECK_FALSE(reaches_rest(bad, pattern));
  }
}

}  // namespace
}  // namespace coterie::redis::test
