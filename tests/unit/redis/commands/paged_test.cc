#include <doctest/doctest.h>

#include <array>
#include <map>
#include <set>
#include <sstream>

#include "node/ports/redis/commands/command.h"
#include "node/ports/redis/commands/run.h"
#include "node/ports/redis/formats/request.h"
#include "redis_formats/record_roles.h"
#include "tests/unit/registers/bucket.h"

namespace coterie::redis::paged_test {
namespace {

// These commands touch a few elements, however large the collection is.
constexpr BytesView cheap =
    "del z,unlink l,exists h,touch s,type z,expire z 9,pexpire l 9,expireat h 9,pexpireat s 0,ttl "
    "z,"
    "pttl z,expiretime z,pexpiretime z,persist z,rename z l,renamenx z new,object encoding z,"
    "memory usage z,get t,set z 1,setnx new 1,setex t 9 1,psetex t 9 1,getset t 1,getdel t,"
    "getex t ex 9,mget t z,mset t 1 l 2,msetnx new 1,incr t,incrby t 2,decr t,decrby t 2,"
    "incrbyfloat t 1,append t 1,strlen t,setrange t 1 1,getrange t 0 1,substr t 0 1,lcs t t,"
    "getbit t 1,setbit t 1 1,bitcount t,bitpos t 1,bitop not l t,bitfield t set u8 0 1,"
    "bitfield_ro t get u8 0,hset h a 1,hmset h a 1,hsetnx h a 1,hget h 5,hmget h 5 6,hdel h 5,"
    "hlen h,hexists h 5,hstrlen h 5,hincrby h 5 1,hincrbyfloat h 5 1,hrandfield h -2 withvalues,"
    "hscan h 0,lpush l a,rpush l a,lpushx l a,rpushx l a,lpop l,rpop l 3,lmpop 1 l left,"
    "lmove l l left right,rpoplpush l new,blpop l 0,brpop l 0,blmpop 0 1 l right,"
    "blmove l new left left 0,brpoplpush l l 0,llen l,lindex l -9,lset l -9 a,lrange l -9 -5,"
    "ltrim l 5 9,linsert l after 5 a,lrem l 1 5,lpos l 5,sadd s a,srem s 5,scard s,sismember s 5,"
    "smismember s 5 6,spop s 2,srandmember s 2,smove s new 5,sscan s 0,sinter s few,sdiff few s,"
    "sinterstore s s few,sdiffstore s few s,sintercard 2 s s limit 2,zadd z 1 a,zincrby z 9 5,"
    "zrem z 5,zcard z,zscore z 5,zmscore z 5 6,zrank z 5,zrevrank z 5,zcount z 3 inf,"
    "zlexcount n [1 +,zrange z -9 -5,zrangestore z z 3 5,zrevrange z 3 5,"
    "zrangebyscore z 0 inf limit 1500 2,zrevrangebyscore z 9 5,zrangebylex n - [1,"
    "zrevrangebylex n [1 -,zremrangebyrank z 0 -1,zremrangebyscore z 5 6,zremrangebylex n - [0,"
    "zpopmin z,zpopmax z 2,zmpop 1 z min,bzpopmin z 0,bzpopmax z 0,bzmpop 0 1 z max,"
    "zrandmember z 2 withscores,zscan z 0,zinter 2 z few,zdiff 2 few z,zinterstore z 2 z few,"
    "zdiffstore z 2 few z,zintercard 2 z s limit 2,xadd x maxlen 5 9999 a 1,xtrim x minid 9,xdel x "
    "5,"
    "xlen x,xrange x 5 9,xrevrange x + - count 2,xsetid x 9999,xread count 2 streams x 5,"
    "xreadgroup group g c count 2 streams x 0,xreadgroup group g d count 2 streams x >,"
    "xgroup destroy x g,xack x g 5,xpending x g,xpending x g 5 + 2 c,xclaim x g d 0 5,"
    "xautoclaim x g d 0 5 count 2,xinfo stream x,xinfo groups x,pfadd p a,pfcount p,pfmerge p new,"
    "geoadd z 1 1 a,geopos z 5,geohash z 5,geodist z 5 6,georadius z 1 1 1 m,georadius_ro z 1 1 1 "
    "m,"
    "geosearch z frommember 5 byradius 9 m count 2 any,georadiusbymember z 5 9 m count 2 any,"
    "georadiusbymember_ro z 5 9 m count 2 any,geosearchstore l z fromlonlat 1 1 bybox 1 1 m,"
    "set t 1 ifeq 12,delifeq t 12,delex t ifne 1,digest t,zrank z 5 withscore,xread streams x +,"
    "hexpire h 9 fields 1 5,hpexpire e 9 lt fields 1 5,hexpireat e 0 fields 1 5,hlen e,hget e 5,"
    "hpexpireat e 9 fields 1 5,httl e fields 1 5,hpttl e fields 1 5,hexpiretime e fields 1 5,"
    "hpexpiretime e fields 1 5,hpersist e fields 1 5,hgetex e ex 9 fields 1 5,hgetdel e fields 1 5,"
    "hsetex new ex 9 fields 1 a 1,hset e 5 1,hdel e 5,hrandfield e -2,hscan e 0 count 1 novalues,"
    "rename e new,expire e 9";
// These commands read a whole collection.
constexpr BytesView costly =
    "copy z new,sort l store l,sort_ro z,hgetall h,hkeys h,hvals h,smembers s,sunion s few,"
    "sunionstore s s few,zunion 2 z s,zunionstore z 2 z s,dump l,dump z,dump x,xrange x - +,"
    "xgroup delconsumer x g c,xinfo stream x full count 0,copy e new,hgetall e,dump e";

std::vector<Bytes> parts_of(BytesView text, char separator) {
  std::istringstream stream{Bytes(text)};
  std::vector<Bytes> parts;
  for (Bytes part; std::getline(stream, part, separator);) parts.push_back(part);
  return parts;
}

Bytes answer_to(registers::Draft& draft, BytesView line) {
  const auto words = parts_of(line, ' ');
  draft.set_large_changes(true);
  Request request;
  request.commands.emplace_back(words.begin(), words.end());
  const auto result = run(draft, encode(request));
  return result ? Bytes(decode_answer(*result)->reply) : "-";
}

/// Returns the commands that make a key of each type.
std::vector<Bytes> filling(int elements) {
  Bytes singles, pairs, ties;
  for (int i = 0; i < elements; ++i) {
    const Bytes word = ' ' + std::to_string(i);
    singles += word;
    ties += " 0" + word;
    pairs.append(word).append(word);
  }
  std::vector<Bytes> lines = {
      "rpush l" + singles, "sadd s" + singles, "hset h" + pairs,
      "zadd z" + pairs,    "zadd n" + ties,    "set t 12",
      "sadd few 5 a",      "pfadd p b",        "xgroup create x g 0 mkstream"};
  lines.push_back("hsetex e ex 60 fields " + std::to_string(elements) + pairs);
  for (int i = 0; i < elements; ++i) lines.push_back("xadd x " + std::to_string(i + 1) + " a 1");
  lines.push_back("xreadgroup group g c count " + std::to_string(elements - 3) + " streams x >");
  return lines;
}

/// Runs commands as one transaction. With `may_spread`, no key is in the home.
Bytes transact(registers::TestBucket& bucket, const std::vector<Bytes>& lines, bool may_spread) {
  static constexpr registers::Function function{"redis",
                                                [](registers::Draft& draft, BytesView words) {
                                                  draft.set_large_changes(true);
                                                  return run(draft, words);
                                                },
                                                only_reads};
  Bytes arguments = encode(
      Request{.is_transaction = true, .is_whole_database = !may_spread, .may_spread = may_spread});
  for (const Bytes& line : lines) {
    const auto words = parts_of(line, ' ');
    append_command(arguments, std::vector<BytesView>(words.begin(), words.end()));
  }
  return Bytes(decode_answer(bucket.apply("home", function, arguments).value())->reply);
}

/// A register with a key of each type. Its pages are stored apart.
class Filled {
 public:
  Filled(int elements, std::size_t page_bytes) : page_bytes_(page_bytes) {
    registers::Draft draft({},
                           {.roles = redis::record_roles, .page_bytes = page_bytes, .key = "key"});
    for (const Bytes& line : filling(elements)) answer_to(draft, line);
    draft.finish();
    Register contents = draft.close({.counter = 1});
    for (const HeldPage& held : contents.held) pages[held.page.number] = held.record;
    contents.held.clear();
    root_ = encode_register("key", contents);
  }

  /// Returns false if the command needs more pages than this. Its changes are not kept.
  bool is_enough(BytesView line, int page_count) {
    const auto source = [&](const PageName& page) -> Result<Bytes> {
      return page_count-- > 0 ? pages.at(page.number) : Bytes();
    };
    registers::Draft draft(
        *decode_register("key", root_),
        {.roles = redis::record_roles, .page_bytes = page_bytes_, .key = "key", .source = source});
    const Bytes answer = answer_to(draft, line);
    if (!draft.is_stuck()) CHECK_FALSE(answer.starts_with('-'));
    return !draft.is_stuck();
  }

  /// Returns how often the command runs if each run gets only the pages that earlier ones missed.
  int runs_for(BytesView line) {
    std::set<std::uint64_t> fetched;
    const auto source = [&](const PageName& page) -> Result<Bytes> {
      return fetched.contains(page.number) ? pages.at(page.number) : Bytes();
    };
    for (int runs = 1;; ++runs) {
      registers::Draft draft(*decode_register("key", root_), {.roles = redis::record_roles,
                                                              .page_bytes = page_bytes_,
                                                              .key = "key",
                                                              .source = source,
                                                              .probes = true});
      answer_to(draft, line);
      if (draft.pages().missing().empty()) return runs;
      for (const PageName& page : draft.pages().missing()) fetched.insert(page.number);
    }
  }

  std::map<std::uint64_t, Bytes> pages;

 private:
  std::size_t page_bytes_;
  Bytes root_;
};

}  // namespace

TEST_CASE("a command reads only the pages that it needs") {
  Filled filled(2000, 400);
  REQUIRE(filled.pages.size() > 500);
  for (const Bytes& line : parts_of(cheap, ',')) CHECK_MESSAGE(filled.is_enough(line, 30), line);
  for (const Bytes& line : parts_of(costly, ',')) CHECK_MESSAGE(!filled.is_enough(line, 30), line);
}

TEST_CASE("every command does the same to borrowed registers as to its own") {
  std::array<registers::TestBucket, 2> filled;
  for (const bool may_spread : {false, true})
    transact(filled[may_spread ? 1 : 0], filling(20), may_spread);
  std::vector<Bytes> dumps;
  for (const Bytes& key : parts_of("l s h e z n t few p x new", ' ')) {
    dumps.insert(dumps.end(), {"dump " + key, "pttl " + key});
  }
  for (const Bytes& line :
       parts_of(Bytes(cheap) + ",sort l by h->* get # get t*," + Bytes(costly), ',')) {
    if (line.starts_with("memory")) continue;  // the sizes of sort keys differ
    CAPTURE(line);
    auto [own, borrowed] = filled;
    CHECK(transact(borrowed, {line}, true) == transact(own, {line}, false));
    CHECK(transact(borrowed, dumps, true) == transact(own, dumps, false));
  }
}

TEST_CASE("a borrowed hash loses thousands of expired fields with a few pages") {
  registers::TestBucket bucket;
  const Bytes fields = filling(3000)[2].substr(std::size("hset h") - 1);
  transact(bucket,
           {"hsetex some px 50 fields 3000" + fields, "hset some stays 1",
            "hsetex all px 50 fields 3000" + fields},
           true);
  bucket.now += std::chrono::milliseconds(50);
  bucket.rpcs.clear();
  CHECK(transact(bucket, {"hlen some", "hgetall some", "hget some 5", "exists all"}, true) ==
        "*4\r\n:1\r\n*2\r\n$5\r\nstays\r\n$1\r\n1\r\n$-1\r\n:0\r\n");
  CHECK(bucket.rpcs[registers::Rpc::Kind::pages] < 25);
}

TEST_CASE("a transaction fetches many pages in few round trips") {
  registers::TestBucket bucket;
  const auto lines_for = [](BytesView start) {
    std::vector<Bytes> lines;
    for (int i = 0; i < 2000; i += 7) lines.push_back(Bytes(start) + std::to_string(i));
    return lines;
  };
  auto large = filling(2000);
  large.resize(4);
  for (Bytes& line : large) line.insert(line.find(' ') + 1, "{one}");
  transact(bucket, large, true);
  for (const auto& lines : {lines_for("hget {one}h "),
                            {"hgetall {one}h"},
                            lines_for("zincrby {one}z 0 "),
                            lines_for("lindex {one}l ")}) {
    bucket.rpcs.clear();
    CHECK(transact(bucket, lines, true).contains("1995"));
    CHECK(bucket.rpcs[registers::Rpc::Kind::pages] < 25);
  }
  CHECK(bucket.stored["one"].pages.size() > 1000);
}

TEST_CASE("a command that jumps through a large collection finds many missing pages in one run") {
  Filled filled(2000, 400);
  for (const BytesView line :
       {"srandmember s 1000", "srandmember s -40", "spop s 40", "hrandfield e 1000", "sinter s s",
        "zdiff 2 z n", "zintercard 2 z n limit 1500", "lpos l none", "lrem l -1 none",
        "memory usage z samples 0", "memory usage z samples 100", "xpending x g - + 2000 c",
        "xpending x g idle 9 - + 1 c"}) {
    CHECK_MESSAGE(filled.runs_for(line) < 60, line);
  }
  CHECK(filled.is_enough("srandmember s 33", 80));
}

TEST_CASE("every command on data ends, whichever page is missing") {
  Filled filled(20, 100);
  std::set<Bytes> tried;
  for (const Bytes& line : parts_of(Bytes(cheap) + ',' + Bytes(costly), ',')) {
    CAPTURE(line);
    std::size_t pages = 0;
    while (!filled.is_enough(line, static_cast<int>(pages)))
      REQUIRE(++pages <= filled.pages.size());
    CHECK(pages > 0);
    tried.insert(parts_of(line, ' ')[0]);
  }
  for (const Group& group :
       {key_commands(), string_commands(), bit_commands(), hash_commands(), field_expiry_commands(),
        list_commands(), set_commands(), sorted_set_commands(), stream_commands(),
        counter_commands(), geo_commands()}) {
    for (const Command& each : group.commands)
      CHECK_MESSAGE(tried.contains(Bytes(each.name)), Bytes(each.name));
  }
}

}  // namespace coterie::redis::paged_test
