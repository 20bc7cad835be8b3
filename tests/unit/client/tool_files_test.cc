#include <doctest/doctest.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/random.h"
#include "tools/coterie/files/byte_source.h"
#include "tools/coterie/files/json.h"
#include "tools/coterie/files/record_file.h"
#include "tools/coterie/files/text.h"
#include "tools/coterie/files/tsv.h"

using namespace coterie;
using namespace coterie::tool;
using namespace std::string_literals;

namespace {

class Folder {
 public:
  Folder() {
    std::string path = std::filesystem::temp_directory_path() / "coterie-files-XXXXXX";
    REQUIRE(::mkdtemp(path.data()) != nullptr);
    path_ = path;
  }
  Folder(const Folder&) = delete;
  Folder& operator=(const Folder&) = delete;
  ~Folder() { std::filesystem::remove_all(path_); }

  [[nodiscard]] std::string file(const std::string& name, std::string_view content) const {
    std::ofstream(path_ / name, std::ios::binary) << content;
    return path_ / name;
  }

 private:
  std::filesystem::path path_;
};

struct Outcome {
  std::vector<FileRecord> records;
  std::string notes;
  std::string refusal;  // empty if the import accepted the file
};

/// Returns what the import reads from a file.
Outcome read(const std::string& name, std::string_view content, FileChoice choice = {}) {
  const Folder folder;
  Outcome out;
  choice.path = folder.file(name, content);
  auto source = ByteSource::open(choice.path);
  if (!source) return {.refusal = source.error().message};
  auto file = RecordFile::open(choice, *std::move(source));
  if (!file) return {.refusal = file.error().message};
  for (const auto& problem : file->problems().first) out.refusal += problem + "\n";
  for (const auto& note : file->notes()) out.notes += note + "\n";
  if (!out.refusal.empty() && !choice.skips_bad_lines) return out;
  for (;;) {
    auto record = file->next();
    REQUIRE(record);
    if (!*record) break;
    out.records.push_back(std::move(**record));
  }
  CHECK(out.records.size() == file->total() - file->skipped());
  return out;
}

FileRecord pair(Bytes key, Bytes value) {
  return {.key = std::move(key), .value = std::move(value)};
}

/// Encodes an ASCII text as UTF-16, with a byte order mark.
std::string utf16(std::string_view text, bool is_big) {
  std::string out = is_big ? "\xfe\xff" : "\xff\xfe";
  for (const char letter : text) {
    if (is_big) out.push_back('\0');
    out.push_back(letter);
    if (!is_big) out.push_back('\0');
  }
  return out;
}

bool says(const std::string& text, std::string_view part) {
  return text.find(part) != std::string::npos;
}

const std::vector<FileRecord> fruit = {pair("apple", "red"), pair("pear", "green")};

}  // namespace

TEST_CASE("a TSV file gives the same records however it was saved") {
  const std::string plain = "apple\tred\npear\tgreen\n";
  for (const std::string& content :
       {plain,
        "\xef\xbb\xbf"
        "apple\tred\r\npear\tgreen\r\n"s,
        "apple\tred\r\npear\tgreen\r\n"s, "apple\tred\r\npear\tgreen"s,
        "apple\tred\rpear\tgreen\r"s, "\n  \napple\tred\n\t\n\npear\tgreen"s, utf16(plain, false),
        utf16(plain, true)}) {
    CAPTURE(content);
    const Outcome outcome = read("words.TSV", content);
    CHECK(outcome.refusal == "");
    CHECK(outcome.notes == "");
    CHECK(outcome.records == fruit);
  }
}

TEST_CASE("UTF-16 without a mark is told from exported bytes that look like it") {
  for (const bool is_big : {false, true}) {
    const std::string text = utf16("apple\tred\npear\tgreen\n", is_big).substr(2);
    CHECK(read("words.tsv", text).records == fruit);
    CHECK(says(read("words.tsv", text).notes, is_big ? "read as UTF-16BE" : "read as UTF-16LE"));
    for (const char* key : {"k", "k1", "k12"}) {
      const FileRecord record = pair(key, utf16(std::string(1000, 'x'), is_big));
      CHECK(read("words.tsv", to_tsv(record) + "\n").records == std::vector{record});
      // The keys are like hashes, and the values are numbers. Such bytes look like UTF-16, but must
      // be read as they are.
      const std::vector numbers = {pair("\xc3\x01\xa9\x02", "\0\0\0\x05"s),
                                   pair("\xc3\x01\xa9\x03", "\0\0\0\x06"s)};
      CHECK(read("words.tsv", to_tsv(numbers[0]) + "\n" + to_tsv(numbers[1]) + "\n").records ==
            numbers);
      CHECK(read("words.tsv", to_tsv(pair(" ", "a,b")) + "\n").records ==
            std::vector{pair(" ", "a,b")});
    }
    // The first record is longer than the piece of the file that is looked at.
    const FileRecord large = pair("\0k"s, "\0"s + std::string(300000, 'x'));
    CHECK(read("words.tsv", to_tsv(large) + "\n").records == std::vector{large});
    const FileRecord zeros = pair("\0\1\0"s, "\0\0\0"s);
    CHECK(read("words.tsv", to_tsv(zeros) + "\n").records == std::vector{zeros});
  }
}

TEST_CASE("CSV and JSON give the same records however they are written") {
  for (const std::string& content :
       {"key,value\napple,red\npear,green\n"s, "Key;Value\r\napple;red\r\npear;green\r\n"s,
        "sep=|\nvalue|key\nred|apple\ngreen|pear"s,
        "\xef\xbb\xbfkey, value\napple, red\npear,\"green\"\n"s,
        "\"key\",\"value\"\n\n\"apple\",\"red\"\n,\n\"pear\",\"green\"\n"s,
        utf16("key\tvalue\r\napple\t\"red\"\r\npear\tgreen\r\n", false)}) {
    CAPTURE(content);
    const Outcome outcome = read("words.csv", content);
    CHECK(outcome.refusal == "");
    CHECK(outcome.records == fruit);
  }
  for (const std::string& content :
       {R"({"key":"apple","value":"red"}
{"key":"pear","value":"green"})"s,
        R"([{"key":"apple","value":"red"},{"key":"pear","value":"green"}])"s,
        "\xef\xbb\xbf[ {\r\n \"key\": \"apple\",\r\n \"value\": \"red\" },\r\n{\"value\":\"green\","
        "\"key\":\"pe\\u0061r\"}\r\n]\r\n"s}) {
    CAPTURE(content);
    for (const char* name : {"words.json", "words.JSONL", "words.txt"}) {
      const Outcome outcome = read(name, content);
      CHECK(outcome.refusal == "");
      CHECK(outcome.notes == "");
      CHECK(outcome.records == fruit);
    }
  }
}

TEST_CASE("fields in quotation marks hold separators, line ends and such marks") {
  const Outcome outcome =
      read("a.csv", "key,value\r\na,\"1,5\"\r\nb,\"say \"\"hi\"\"\nthere\"\r\nc, 3 \r\n");
  CHECK(outcome.records ==
        std::vector{pair("a", "1,5"), pair("b", "say \"hi\"\nthere"), pair("c", " 3 ")});
  CHECK(
      says(read("a.csv", "a,1\nb,5\" pipe\nc,2\n").refusal, "line 2: a quotation mark is inside"));
  CHECK(says(read("a.csv", "a,1\nb,\"2\nc,3\n").refusal,
             "line 2: a field begins with a quotation mark"));
}

TEST_CASE("what an export wrote is read as the same records, byte for byte") {
  constexpr std::string_view special = "\t\n\r\\tnr\"{}\x7f\x80\xff";
  Random random(1);
  const auto draw = [&](std::size_t least) {
    Bytes out;
    const std::size_t size = least + random.below(20);
    for (std::size_t i = 0; i < size; ++i) {
      out.push_back(random.chance(0.5) ? special[random.below(special.size())]
                                       : static_cast<char>(random.below(256)));
    }
    return out;
  };
  std::vector<FileRecord> records = {pair("first", "value")};
  std::string tsv = to_tsv(records[0]) + "\n";
  std::string json = to_json_line(records[0]) + "\n";
  for (int i = 0; i < 3000; ++i) {
    FileRecord record = pair(draw(1), draw(0));
    if (random.chance(0.3)) record.sort_key = draw(1);
    tsv += to_tsv(record) + "\n";
    json += to_json_line(record) + "\n";
    records.push_back(std::move(record));
  }
  for (const char* name : {"words.tsv", "words", "words.csv"}) {
    CAPTURE(name);
    const Outcome outcome = read(name, tsv);
    CHECK(outcome.refusal == "");
    CHECK(outcome.records == records);
  }
  CHECK(read("words.jsonl", json).records == records);
}

TEST_CASE("what can be read in two ways is said or refused, and an option decides") {
  const FileChoice plain{.has_escapes = false};
  const FileChoice escaped{.has_escapes = true};
  SUBCASE("backslashes of what may be an export") {
    const std::string content = "a\tC:\\temp\\new\n";
    CHECK(read("a.tsv", content).records == std::vector{pair("a", "C:\temp\new")});
    CHECK(says(read("a.tsv", content).notes, R"(a.tsv, line 1: "C:\temp\new" has a backslash)"));
    CHECK(read("a.tsv", content, escaped).notes == "");
    CHECK(read("a.tsv", content, plain).notes == "");
    CHECK(read("a.tsv", content, plain).records == std::vector{pair("a", "C:\\temp\\new")});
  }
  SUBCASE("backslashes of what is none") {
    for (const std::string& content : {"x\t1\na\tC:\\Temp\r\n"s, "x\t\\t\na\tC:\\Users\n"s}) {
      CHECK(says(read("a.tsv", content).refusal, R"(line 2: "C:\)"));
      CHECK(says(read("a.tsv", content).refusal, "--escapes no"));
      CHECK(read("a.tsv", content, plain).refusal == "");
    }
    CHECK(says(read("a.tsv", "x\t\\t\na\tC:\\Users\n", escaped).refusal,
               "line 2: only t, n, r or a backslash"));
  }
  SUBCASE("an old code page") {
    const FileChoice latin{.encoding = "windows-1252"};
    const FileChoice bytes{.encoding = "bytes"};
    CHECK(read("a.tsv", "caf\xe9\t1\n").records == std::vector{pair("caf\xe9", "1")});
    CHECK(says(read("a.tsv", "caf\xe9\t1\n").notes, "--encoding windows-1252"));
    for (const auto& [name, content] :
         {std::pair("a.csv", "key,value\ncaf\xe9,1\n"),
          std::pair("a.json", "\n{\"key\":\"caf\xe9\",\"value\":\"1\"}")}) {
      CHECK(says(read(name, content).refusal, "line 2"));
      CHECK(says(read(name, content).refusal, "--encoding windows-1252"));
      CHECK(read(name, content, latin).records.back() == pair("caf\xc3\xa9", "1"));
    }
    CHECK(read("a.tsv", "caf\xe9\t1\r\n", latin).records == std::vector{pair("caf\xc3\xa9", "1")});
    CHECK(read("a.tsv", "caf\xe9\t1\r\n", bytes).records == std::vector{pair("caf\xe9", "1")});
    CHECK(
        says(read("a.tsv", "a\t1\n", {.encoding = "klingon"}).refusal, "no encoding \"klingon\""));
    CHECK(says(read("a.tsv", "\xef\xbb\xbfx\t1\n", latin).refusal, "byte-order mark of UTF-8"));
    // In this encoding, an accent may follow a letter, so the converter keeps the last letter back.
    CHECK(read("a.tsv", "a\tbe", {.encoding = "windows-1258"}).records ==
          std::vector{pair("a", "be")});
  }
}

TEST_CASE("how the fields of a table are written is said or refused, and an option decides") {
  SUBCASE("quotation marks") {
    CHECK(read("a.tsv", "a\t\"x\"\n").records == std::vector{pair("a", "\"x\"")});
    CHECK(says(read("a.tsv", "a\t1\n\"b\nc\"\t2\n").refusal, "use --format csv"));
    CHECK(says(read("a.tsv", "a\t\"x\"\n").notes, "--format csv"));
    CHECK(read("a.tsv", "a\t\"x\ty\"\r\n").records == std::vector{pair("a", "x\ty")});
    CHECK(read("a.tsv", "a\t\"x\"\r\n", {.format = Format::tsv}).records ==
          std::vector{pair("a", "\"x\"")});
    CHECK(read("a.tsv", "a\t\"x\"\n", {.format = Format::csv}).records ==
          std::vector{pair("a", "x")});
  }
  SUBCASE("escapes are declared, so it is TSV") {
    const FileChoice escaped{.has_escapes = true};
    CHECK(read("a.tsv", "a\t\"x\"\r\nb\tone\\ntwo\r\n", escaped).records ==
          std::vector{pair("a", "\"x\""), pair("b", "one\ntwo")});
    for (const auto& [name, content] : {std::pair("a.csv", "key,value\na,one\\ntwo\n"),
                                        std::pair("a.json", R"({"key":"a","value":"1"})")}) {
      CHECK(says(read(name, content, escaped).refusal, "--escapes yes is for TSV only"));
      CHECK(read(name, content, {.has_escapes = false}).refusal == "");
    }
  }
  SUBCASE("columns are chosen, so it is no export") {
    const FileChoice columns{.key = "a", .value = "b"};
    CHECK(says(read("a.tsv", "a\tb\n1\tC:\\temp\n", columns).refusal, "--escapes no"));
    CHECK(says(read("a.tsv", "a\tb\n1\tcaf\xe9\n", columns).refusal, "--encoding windows-1252"));
    CHECK(read("a.tsv", "\"a\"\t\"b\"\n1\t\"x\"\n", columns).records ==
          std::vector{pair("1", "x")});
  }
  SUBCASE("separators") {
    CHECK(says(read("a.csv", "a,1;2\nb,3;4\n").refusal, "--separator"));
    CHECK(read("a.csv", "a,1;2\nb,3;4\n", {.separator = ','}).records[1] == pair("b", "3;4"));
    CHECK(read("a.csv", "a;1,5\nb;2\n").records[0] == pair("a", "1,5"));
    // An export with the wrong name.
    CHECK(read("a.csv", "a\t1\nb\tx,y\nc\tx,\"y\n").records ==
          std::vector{pair("a", "1"), pair("b", "x,y"), pair("c", "x,\"y")});
  }
  SUBCASE("line ends and marks within") {
    CHECK(says(read("a.tsv", "a\tx\ry\nb\t1\n", {.has_header = true}).refusal, "carriage return"));
    const std::string mark = "\xef\xbb\xbf";
    CHECK(says(read("a.tsv", "a\tx\r\n" + mark + "b\t1\r\n", {.has_header = true}).refusal,
               "line 2"));
    const Outcome exported = read("a.tsv", "a\tx\n" + mark + "b\t1\n");
    CHECK(exported.records == std::vector{pair("a", "x"), pair(mark + "b", "1")});
    CHECK(says(exported.notes, "line 2"));
    CHECK(says(read("a.tsv", mark + "b\t1\n").notes, "--encoding bytes"));
    CHECK(read("a.tsv", mark + "b\t1\r\n").notes == "");
  }
  SUBCASE("a first line") {
    CHECK(says(read("a.csv", "name,price\na,1\n").notes, "add --header"));
    CHECK(read("a.csv", "name,price\na,1\n").records.size() == 2);
    CHECK(read("a.csv", "name,price\na,1\n", {.has_header = true}).records ==
          std::vector{pair("a", "1")});
    CHECK(read("a.csv", "name,price\na,1\n", {.has_header = false}).notes == "");
    CHECK(says(read("a.tsv", "key\tvalue\na\t1\n").notes, "add --header"));
    CHECK(says(read("a.tsv", "a\tb\t1\n").notes, "key, sort key and value"));
  }
}

TEST_CASE("columns are chosen by name or number") {
  const std::string content = "id,Name , price\n7,\"apple, red\",1.50\n8,pear,\n";
  const auto with = [](const char* key, const char* value) {
    FileChoice choice{.key = key};
    if (value != nullptr) choice.value = value;
    return choice;
  };
  CHECK(read("a.csv", content, with("id", "price")).records ==
        std::vector{pair("7", "1.50"), pair("8", "")});
  CHECK(read("a.csv", content, with("name", "1")).records[0] == pair("apple, red", "7"));
  CHECK(read("a.csv", content, with("id", nullptr)).records[1] ==
        pair("8", R"({"id":"8","Name":"pear","price":""})"));
  CHECK(read("a.csv", content, with("1", "2")).records[0] == pair("id", "Name "));
  CHECK(says(read("a.csv", content, with("cost", nullptr)).refusal, R"("id", "Name", "price")"));
  CHECK(says(read("a.csv", content, with("1", nullptr)).refusal, "--header"));
  CHECK(says(read("a.csv", content).refusal, "it has 3 columns. --key"));
  CHECK(says(read("a.csv", content, {.value = "id"}).refusal, "--key is missing"));
  CHECK(says(read("a.csv", "id,id\n1,2\n", with("id", nullptr)).refusal, "several columns"));
  CHECK(says(read("a.csv", "id,x,y\n1,2,3\n4,5\n", with("id", nullptr)).refusal,
             "line 3: it has 2 fields"));
  CHECK(read("a.tsv", "id\tday\tx\n1\tmo\t2\n", {.key = "id", .sort_key = "day", .value = "x"})
            .records == std::vector{FileRecord{.key = "1", .sort_key = "mo", .value = "2"}});
}

TEST_CASE("JSON objects of any shape keep what they hold") {
  const std::string content =
      "[{\"id\": 7, \"x\": 0.10000000000000000000001, \"t\": \"a b\"},\n"
      " {\"id\": \"b\", \"x\": {\"y\": [1, \"}\\\"\" ]}, \"t\": null}]";
  const FileChoice whole{.key = "id"};
  CHECK(read("a.json", content, whole).records ==
        std::vector{pair("7", R"({"id":7,"x":0.10000000000000000000001,"t":"a b"})"),
                    pair("b", R"({"id":"b","x":{"y":[1,"}\""]},"t":null})")});
  CHECK(read("a.json", content, {.key = "id", .value = "x"}).records ==
        std::vector{pair("7", "0.10000000000000000000001"), pair("b", R"({"y":[1,"}\""]})")});
  CHECK(read("a.json", content, {.key = "id", .value = "t"}).records[0] == pair("7", "a b"));
  CHECK(says(read("a.json", content).refusal, "unknown field id"));
  CHECK(says(read("a.json", content, {.key = "name"}).refusal, "it has no field \"name\""));
  CHECK(
      says(read("a.json", content, {.key = "x"}).refusal, "line 2: its \"x\" is neither text nor"));
  CHECK(says(read("a.json", R"({"id":1,"id":2})", whole).refusal, "twice"));
}

TEST_CASE("JSON that is cut off or is none is refused") {
  for (const char* content : {R"([{"key":"a","value":"1"})", R"({"key":"a","value":"1")",
                              R"([{"key":"a","value":"1"}] x)", R"({"key":"a" "value":"1"})",
                              R"([1,2])", R"({"key":"a","value":"1"}])", "nonsense"}) {
    CAPTURE(content);
    const Outcome outcome = read("a.json", content);
    CHECK(says(outcome.refusal, "a.json, line 1: "));
    CHECK(outcome.records.empty());
  }
}

TEST_CASE("packed files are read or named as what they are") {
  // The bytes are the gzip form of "apple", a tab, "red" and a line feed.
  const std::string packed(
      "\x1f\x8b\x08\x00\x00\x00\x00\x00\x02\xff\x4b\x2c\x28\xc8\x49\xe5\x2c\x4a\x4d\xe1\x02\x00"
      "\x15\xa9\x0d\xf6\x0a\x00\x00\x00",
      30);
  CHECK(read("a.tsv.gz", packed).records == std::vector{pair("apple", "red")});
  CHECK(says(read("a.tsv.gz", packed.substr(0, 20)).refusal, "its end is missing"));
  CHECK(says(read("a.xlsx", "PK\x03\x04 and so on").refusal, "a spreadsheet"));
  CHECK(says(read("a.zst", "\x28\xb5\x2f\xfd and so on").refusal, "zstd"));
  CHECK(read("a.tsv", "BZh\t1\n").records == std::vector{pair("BZh", "1")});
}

TEST_CASE("a gzip file is read whole or not at all") {
  const std::string packed(
      "\x1f\x8b\x08\x00\x00\x00\x00\x00\x02\xff\x4b\x2c\x28\xc8\x49\xe5\x2c\x4a\x4d\xe1\x02\x00"
      "\x15\xa9\x0d\xf6\x0a\x00\x00\x00",
      30);
  const std::string two = packed + packed;
  const std::string padding(300000, '\0');
  const FileChoice forgiving{.skips_bad_lines = true};
  const auto is_refused = [&](const std::string& content) {
    const Outcome outcome = read("a.tsv.gz", content, forgiving);
    return says(outcome.refusal, "gzip") && outcome.records.empty();
  };
  CHECK(read("a.tsv.gz", two).records.size() == 2);
  CHECK(read("a.tsv.gz", two + padding).records.size() == 2);
  CHECK(read("a.tsv.gz", "apple\tred\npear\tgreen\n").records == fruit);
  CHECK(read("a.tsv.gz", "\xd1\x8b\t1\n").records == std::vector{pair("\xd1\x8b", "1")});
  for (const std::string& rest : {"\n"s, "garbage"s, "\x1f"s, padding + "x", padding + packed}) {
    CHECK(is_refused(packed + rest));
  }
  for (std::size_t at = 0; at < two.size(); ++at) {
    CAPTURE(at);
    CHECK(is_refused(two.substr(0, at)) == (at != packed.size()));
    std::string damaged = two;
    damaged[at] = static_cast<char>(~damaged[at]);
    // No checksum covers the time and the two flags after it.
    const std::size_t in_member = at % packed.size();
    CHECK(is_refused(damaged) == (in_member < 4 || in_member > 9));
  }
}

TEST_CASE("a file of valid lines is accepted without options, with a note on each doubt") {
  struct Example {
    const char* name;
    std::string content;
    FileRecord last;
    const char* note;
  };
  const std::string mark = "\xef\xbb\xbf";
  const std::string object = R"({"key":"a","value":"1"})";
  const std::string two_objects = object + "\n" + mark + object + "\n";
  for (const Example& each : std::vector<Example>{
           {"a.csv", "x,1\ty\n", pair("x,1", "y"), "is read as TSV"},
           {"a.csv", "a\t{\"x\":1,\"y\":2}\n", pair("a", R"({"x":1,"y":2})"), "is read as TSV"},
           {"a.csv", "a\t1,2,3\nb\t4;5\\n\n", pair("b", "4;5\n"), "backslash"},
           {"a.tsv", "k\ta\rb\n", pair("k", "a\rb"), "carriage return"},
           {"a.tsv", "k\ta\rb", pair("k", "a\rb"), "carriage return"},
           {"a.tsv", "k\ta\\tb\r\n", pair("k", "a\tb"), "--escapes no"},
           {"a.tsv", mark + "k\ta\\tb\n", pair("k", "a\tb"), "--escapes no"},
           {"a.tsv", "caf\xe9\t1\r\n", pair("caf\xe9", "1"), "--encoding windows-1252"},
           {"a.tsv", "a\tx\r\n" + mark + "b\t1\r\n", pair(mark + "b", "1"), "byte-order mark"},
           {"a.tsv", "a\t\"x\"\r\nb\t5\" pipe\r\n", pair("b", "5\" pipe"), "quotation marks"},
           {"a.jsonl", two_objects, pair("a", "1"), ""}}) {
    CAPTURE(each.content);
    const Outcome outcome = read(each.name, each.content);
    REQUIRE(outcome.refusal == "");
    CHECK(outcome.records.back() == each.last);
    CHECK_MESSAGE(says(outcome.notes, each.note), outcome.notes);
  }
  CHECK(read("a", "k\ta\rb\n", {.format = Format::tsv}).records == std::vector{pair("k", "a\rb")});
}

TEST_CASE("a faulty table is refused although its lines would pass for TSV") {
  for (const auto& [name, content] :
       std::vector<std::pair<std::string, std::string>>{{"a.tsv", "Title\ra\t1\rb\t2"},
                                                        {"a.tsv", "a\t1\rb\t2\rbad\r"},
                                                        {"a.tsv", "a\t1\rbad\r"},
                                                        {"a.csv", "a,x\ty,1\rb,z,2"},
                                                        {"a.csv", "a,\t1,x\nb,\t2,y\n"},
                                                        {"a.csv", "1\t,a,x\n2\t,b,y\n"},
                                                        {"a.csv", "id,name,price\t\r\n1,a,2\t\r\n"},
                                                        {"a.csv", "a,\"x\ty\"\nb,\"open\tz\n"}}) {
    CAPTURE(content);
    const Outcome outcome = read(name, content);
    CHECK(outcome.refusal != "");
    CHECK(outcome.records.empty());
  }
  CHECK(read("a.csv", "a,\t1,x\n", {.format = Format::tsv}).records ==
        std::vector{pair("a,", "1,x")});
}

TEST_CASE("--skip does not turn a record into the header of a file with a bad line") {
  const std::string content = "id,name\n1,a\nbad\napple,red\npear,green\n";
  CHECK(says(read("a.csv", content, {.has_header = true, .skip = 3}).refusal, "line 3"));
  for (const FileChoice& choice :
       {FileChoice{.has_header = true, .skip = 1, .skips_bad_lines = true},
        FileChoice{.key = "id", .value = "name", .skip = 1, .skips_bad_lines = true}}) {
    CHECK(read("a.csv", content, choice).records == fruit);
  }
}

TEST_CASE("the good lines of a file with bad ones can be read") {
  for (const auto& [name, content] : std::vector<std::pair<std::string, std::string>>{
           {"a.tsv", "apple\tred\nalone\npear\tgreen\n"},
           {"a.tsv", "apple\tred\na\tC:\\Users\npear\tgreen\n"},
           {"a.csv", "apple,red\n1,2,3\npear,green\n"},
           {"a.csv", "apple,red\nb,5\" pipe\npear,green\n"},
           {"a.csv", "apple,red\nb,\"open\npear,green\n"},
           {"a.csv", "apple,red\nb,\"open\n\"pear\",green\n"},
           {"a.csv", "apple,red\ncaf\xe9,1\npear,green\n"},
           {"a.jsonl", to_json_line(fruit[0]) + "\n{\"key\":\"cut\n" + to_json_line(fruit[1])},
           {"a.jsonl", to_json_line(fruit[0]) + "\nnonsense\n" + to_json_line(fruit[1])}}) {
    CAPTURE(content);
    CHECK(read(name, content).records.empty());
    const Outcome outcome = read(name, content, {.skips_bad_lines = true});
    CHECK(outcome.records == fruit);
    CHECK(says(outcome.refusal, "line 2: "));
    CHECK_FALSE(says(outcome.refusal, "title"));
    CHECK(read(name, content, {.title_lines = 0, .skip = 1, .skips_bad_lines = true}).records ==
          std::vector{fruit[1]});
  }
}

TEST_CASE("a title is left out with --skip, and the refusal says so") {
  const std::string table = "id,name\napple,red\npear,green\n";
  const auto skipping = [](std::uint64_t skip) {
    return FileChoice{.key = "id", .value = "name", .skip = skip};
  };
  for (const auto& [content, lines] : std::vector<std::pair<std::string, std::uint64_t>>{
           {"Price list,\n" + table, 1},
           {"The \"best\" prices; all\nOf today\n\n" + table, 2},
           {"Prices\rid;name\rapple;red\rpear;green\r", 1},
           {utf16("Prices\r\n" + table, false), 1},
           {std::string(300000, 'x') + "\n" + table, 1}}) {
    CAPTURE(content.substr(0, 40));
    CHECK(says(read("a.csv", content, skipping(0)).refusal, "use --skip " + std::to_string(lines)));
    CHECK(read("a.csv", content, skipping(lines)).records == fruit);
  }
  CHECK(read("a.csv", "Prices\n\n" + table, skipping(2)).records == fruit);
  CHECK(says(read("a.tsv", "Prices\napple\tred\npear\tgreen\n").refusal, "use --skip 1"));
  CHECK(read("a.tsv", "Prices\napple\tred\npear\tgreen\n", {.skip = 1}).records == fruit);
  CHECK(says(read("a.csv", "Prices\n" + table + "bad\n", skipping(1)).refusal, "line 5"));
  CHECK(says(read("a.csv", "Prices\n" + table, skipping(9)).refusal, "no column"));
  CHECK(says(read("a.csv", "Prices\n" + table + "bad\n", skipping(0)).refusal, "use --skip 1"));
  // In a file that can be read, --skip counts records.
  CHECK(says(read("a.csv", table, skipping(1)).notes, "up to line 2"));
  CHECK(read("a.csv", table, skipping(1)).records == std::vector{fruit[1]});
  CHECK(
      read("a.csv", "Prices\n" + table, {.key = "id", .value = "name", .title_lines = 1, .skip = 1})
          .records == std::vector{fruit[1]});
}

TEST_CASE("an empty line keeps a first key from being taken for the beginning of another file") {
  for (const Bytes& begin :
       {"\xef\xbb\xbf"s, "\xff\xfe"s, "\xfe\xff"s, "\x1f\x8b"s, "PK\x03\x04"s}) {
    CAPTURE(begin);
    const FileRecord record = pair(begin + "key", "1");
    const std::string line = to_tsv(record) + "\n";
    CHECK(may_be_mistaken(line));
    CHECK(read("a.tsv", line).records != std::vector{record});
    CHECK(read("a.tsv", "\n" + line).records == std::vector{record});
  }
  CHECK_FALSE(may_be_mistaken("caf\xc3\xa9\t1\n"));
  CHECK_FALSE(may_be_mistaken("{\"key\":\"a\",\"value\":\"1\"}\n"));
  CHECK(says(read("a.tsv", "\x1f\x8bkey\t1\n").refusal, "put an empty line before"));
}

TEST_CASE("records that no node takes are found before any is sent") {
  const std::string refusal =
      read("a.tsv", "a\t1\n" + std::string(401, 'k') + "\t2\n\tno key\nalone\n").refusal;
  CHECK(says(refusal, "line 2: its key has 401 bytes; at most 400"));
  CHECK(says(refusal, "line 3: its key is empty"));
  CHECK(says(refusal, "line 4: it has 1 field;"));
}

TEST_CASE("a file is read piece by piece") {
  std::string tsv;
  std::string json = "[";
  std::string csv = "key,value\n";
  std::vector<FileRecord> records;
  Random random(7);
  for (int i = 0; i < 40; ++i) {
    const std::string key = "k" + std::to_string(i);
    const std::string value(random.below(i % 10 == 0 ? 700000 : 5000),
                            static_cast<char>('a' + i % 26));
    tsv.append(key).append("\t").append(value).append("\r\n");
    json += (i == 0 ? "" : ",\n") + to_json_line(pair(key, value));
    csv.append(key).append(",\"").append(value).append("\"\n");
    records.push_back(pair(key, value));
  }
  CHECK(read("a.tsv", tsv).records == records);
  CHECK(read("a.tsv", utf16(tsv, true)).records == records);
  CHECK(read("a.json", json + "]").records == records);
  CHECK(read("a.csv", csv).records == records);
}

TEST_CASE("a first line of TSV that looks like a title gets a warning, whose options skip it") {
  for (const char* content : {"Name\tCity\nAnna\tRome\n", "Frucht\tPreis\nApfel\t1.5\n",
                              "who\twhen\twhat\nu1\t2026-01-01\tcame\n"}) {
    CAPTURE(content);
    CHECK(says(read("a.tsv", content).notes, "looks like a title"));
    CHECK(says(read("a", content, {.format = Format::tsv}).notes, "--header"));
    CHECK(says(read("a.tsv", content, {.key = "1", .value = "2"}).notes, "--header"));
    CHECK(read("a.tsv", content).records.size() == 2);
    CHECK(read("a.tsv", content, {.has_header = true}).records.size() == 1);
    CHECK(read("a.tsv", content, {.title_lines = 1}).records.size() == 1);
    CHECK(read("a.tsv", content, {.has_header = false}).notes == "");
  }
  for (const char* content : {"userId\tfirstName\nab\tcd\n", "name\trole\nann\tboss\nbob\tcook\n",
                              "sensor\tvolts\na\t1\nb\t\n"}) {
    CHECK(says(read("a.tsv", content).notes, "looks like a title"));
  }
  for (const char* content : {"a\t1\nb\t2\n", "key1\tvalue1\nkey2\tvalue2\n", "name\tAnna\n",
                              "name\tAnna\ncity\tRome\nrole\tcook\n"}) {
    CHECK(read("a.tsv", content).notes == "");
  }
}

TEST_CASE("a name with dots leads into nested JSON, unless a field has this name") {
  const auto with_key = [](const char* key) {
    return read("a.jsonl",
                R"({"a":{"b":1,"c.d":{"e":"x"},"f":[7,{"g":8}],"h":[]},"a.b":2,"s":"{\"t\":1}"})",
                {.key = key, .value = "a.f.1"});
  };
  CHECK(with_key("a.b").records == std::vector{pair("2", R"({"g":8})")});
  CHECK(with_key("a.c.d.e").records.at(0).key == "x");
  CHECK(with_key("a.f.0").records.at(0).key == "7");
  CHECK(with_key("a.f.1.g").records.at(0).key == "8");
  for (const char* key : {"a.", "a.x", "a.f.2", "a.h.0", "s.t", "a.b.c"}) {
    CHECK(says(with_key(key).refusal, "has no field"));
  }
  CHECK(says(with_key("$.a.b").refusal, "like user.id"));
}
