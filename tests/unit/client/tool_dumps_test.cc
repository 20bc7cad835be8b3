#include <doctest/doctest.h>
#include <sys/mman.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "tools/coterie/bulk/input_files.h"
#include "tools/coterie/files/key_text.h"
#include "tools/coterie/files/system_calls.h"

using namespace coterie;
using namespace coterie::tool;

namespace {

using Words = std::vector<std::string>;

std::string sample(const std::string& name) {
  return COTERIE_SOURCE_ROOT "/tests/fuzz/corpus/dumps/" + name;
}

struct Imported {
  Words keys;  // each with its sort key after a slash
  Words values;
  std::string said;

  [[nodiscard]] bool says(std::string_view part) const { return said.contains(part); }
};

/// Returns the records that `coterie import WORDS FILES` would store. Each text becomes one file.
Imported imported(Words words, const Words& texts = {}) {
  std::vector<FileDescriptor> made;
  for (const std::string& text : texts) {
    REQUIRE(write_fully(made.emplace_back(::memfd_create("dump", 0)).get(), text));
    words.push_back("/proc/self/fd/" + std::to_string(made.back().get()));
  }
  std::vector<const char*> all = {"coterie", "import"};
  for (const std::string& word : words) all.push_back(word.c_str());
  const auto parsed = parse_arguments(static_cast<int>(all.size()), all.data());
  REQUIRE(std::holds_alternative<Arguments>(parsed));
  const auto& arguments = std::get<Arguments>(parsed);
  auto files = InputFiles::open(arguments, ByteSource::open(arguments.file.path).value());
  Imported out;
  if (!files) out.said = files.error().message;
  if (!files) return out;
  for (const auto& line : files->problems().first) out.said += line + "\n";
  if (files->problems().count > 0 && !arguments.file.skips_bad_lines) return out;
  for (const auto& line : files->notes()) out.said += line + "\n";
  while (const auto record = files->next().value()) {
    out.keys.push_back(record->key + (record->sort_key.empty() ? "" : "/" + record->sort_key));
    out.values.push_back(record->value);
  }
  CHECK(out.keys.size() == files->total() - files->skipped());
  return out;
}

}  // namespace

TEST_CASE("the items of DynamoDB become plain JSON with all their digits") {
  const Words plain = {
      R"({"user":"ann","day":9,"sum":12345678901234567890.123456789012345678,"paid":true,)"
      R"("note":null,"photo":"AP8=","tags":["a","b"],"sizes":[1,-2.5],"lines":[{"S":"x"},[]]})",
      R"({"user":"ann","day":10})"};
  for (const char* name : {"dynamodb_export.json", "dynamodb_scan.json"}) {
    const Imported got = imported({"--key", "user", "--sort-key", "day", sample(name)});
    CHECK(got.keys == Words{"ann/9", "ann/10"});
    CHECK(got.values == plain);
    CHECK(got.says("--numeric-sort"));
    CHECK(imported({sample(name)}).says(R"(Its fields are "user", "day")"));
    CHECK(imported({"--key", "user", sample(name)}).says(R"(records have the key "ann")"));
    CHECK(imported({"--key", "user", "--overwrite", sample(name)}).values == plain);
  }
  const std::string path = sample("dynamodb_export.json");
  CHECK(imported({"--key", "Item.day", path}).values == plain);
  CHECK(imported({"--key", "Item.day.N", "--source", "dynamodb", path}).values == plain);
  const Imported as_before = imported({"--key", "Item.day.N", path});
  CHECK(as_before.values.at(1) == R"({"Item":{"user":{"S":"ann"},"day":{"N":"10"}}})");
  CHECK(as_before.says("--source dynamodb"));
}

TEST_CASE("an incomplete or unsuitable file of DynamoDB is named") {
  const auto said = [](const std::string& text) { return imported({"--key", "a"}, {text}); };
  const std::string page = R"({"Items":[{"a":{"N":"1"}}],"LastEvaluatedKey":{"a":{"N":"1"}}})";
  CHECK(said(page).says("may have more items"));
  const Imported both = said(page + R"( {"Items":[{"a":{"N":"2"}}]})");
  CHECK(both.keys == Words{"1", "2"});
  CHECK_FALSE(both.says("may have more items"));
  CHECK(said(R"({"Items":[{"a":{"N":"1"}},)").says("cut off"));
  CHECK(said(R"({"Item":{"a":{"N":"x"}}})").says("no number"));
  const std::string unusual = R"({"Table":"t","Items":[{"a":{"N":"1"}}]})";
  CHECK(said(unusual).says("add --source dynamodb"));
  CHECK(imported({"--key=a", "--source=dynamodb"}, {unusual}).keys == Words{"1"});
  CHECK(said(R"({"itemCount":1,"dataFileS3Key":"x"})").says("data/*.json.gz"));
  CHECK(said(R"({"Metadata":{},"Keys":{"a":{"S":"x"}}})").says("incremental"));
  CHECK(said("$ion_1_0 {Item:{a:1.}}").says("DYNAMODB_JSON"));
}

TEST_CASE("all JSON forms of mongoexport give the same records") {
  const Words keys = {"65a000000000000000000002", "65a000000000000000000001"};
  const Words plain = {
      R"({"_id":"65a000000000000000000002","name":"Bob,\nB","age":7,"ratio":"-Infinity",)"
      R"("at":"2024-01-11T10:00:00.000Z","blob":"AP8=",)"
      R"("uuid":"73ffd264-44b3-4c69-90e8-e7d1dfc035d4",)"
      R"("pattern":{"$regularExpression":{"pattern":"^a","options":"i"}},)"
      R"("stamp":{"$timestamp":{"t":1,"i":2}}})",
      R"({"_id":"65a000000000000000000001","name":"Ann \"A\" \\ é","age":30,)"
      R"("big":9007199254740993,"price":19.990,"ratio":1.0,"at":"2024-01-11T10:00:00.120Z",)"
      R"("born":"1959-12-31T23:59:59.999Z","tags":["a",2],"home":{"zip":"01234"},"none":null})"};
  for (const char* name :
       {"mongodb_relaxed.json", "mongodb_canonical.json", "mongodb_array.json"}) {
    CHECK(imported({sample(name)}).keys == keys);
    CHECK(imported({"--key", "_id", sample(name)}).values == plain);
    CHECK(imported({"--key", "name", sample(name)}).values != plain);
    CHECK(imported({"--key", "name", "--source", "mongodb", sample(name)}).values == plain);
  }
  CHECK(imported({sample("mongodb.csv")}).keys == keys);
  CHECK(imported({"--key", "_id", sample("mongodb.csv")}).says("--source mongodb"));
  CHECK(imported({}, {R"({"_id":1} {"_id":"1"})"}).says("several records have the key"));
  CHECK(imported({}, {R"({"_id":{"a":{"$numberInt":"1"}}})"}).keys == Words{R"({"a":1})"});
}

TEST_CASE("the documents of CouchDB are records, and the rest is counted") {
  for (const char* name : {"couchdb_all_docs.json", "couchdb_keys.json", "couchdb_find.json"}) {
    const Imported got = imported({sample(name)});
    CHECK(got.keys == Words{"ann", "bob"});
    CHECK(got.values.at(0) ==
          R"({"_id":"ann","_rev":"1-63e3acd6061a16167dc51c700ef56126","name":"Ann","age":30})");
  }
  const Imported all = imported({"--key", "id", "--value", "doc", sample("couchdb_all_docs.json")});
  CHECK(all.values == imported({sample("couchdb_find.json")}).values);
  CHECK(all.says("design documents (1)"));
  CHECK(all.says("attachments=true"));
  CHECK(imported({sample("couchdb_keys.json")}).says("deleted documents (1)"));
  CHECK(imported({sample("couchdb_no_docs.json")}).says("include_docs=true"));
  CHECK(imported({"--list", "rows", "--key", "id", sample("couchdb_no_docs.json")}).keys.size() ==
        3);
  const std::string page = R"({"total_rows":9,"rows":[{"id":"a","doc":{"_id":"a","id":7}}]})";
  CHECK(imported({}, {page}).says("1 of the database's 9 rows"));
  CHECK(imported({"--key", "id"}, {page}).says("write _id or doc.id"));
}

TEST_CASE("the tools of Cassandra give the same records, whatever they do with backslashes") {
  const Words plain = {R"({"id":1,"name":"5\" pipe","size":2.5})",
                       R"({"id":2,"name":"a, \"b\"\nc","size":null})",
                       R"({"id":3,"name":"C:\\new","size":-1e-05})"};
  for (const char* name : {"cqlsh_once.csv", "cqlsh_twice.csv", "output-000001.csv"}) {
    Words words = {"--key",     "id",      "--columns", "id,name,size",
                   "--numbers", "id,size", sample(name)};
    CHECK(imported(words).values == plain);
    words.emplace_back("--source=cassandra");
    CHECK(imported(words).values == plain);
  }
  CHECK(imported({"--key", "id", sample("cqlsh_select.txt")}).values == plain);
  CHECK(imported({"--key=id", "--source=cassandra", sample("cqlsh_once.csv")}).says("--columns"));
  const auto value = [](const char* escapes) {
    return imported({"--key=1", "--value=2", "--escapes", escapes}, {R"(k,a\\nb)"}).values.at(0);
  };
  CHECK(value("quoted") == R"(a\\nb)");
  CHECK(value("once") == R"(a\nb)");
  CHECK(value("twice") == "a\nb");
  CHECK(imported({"--key=1", "--value=2", "--source=cassandra"}, {R"(k,"""a"",b")"}).values ==
        Words{R"("a",b)"});
  CHECK(imported({"--key=a", "--source=cassandra"}, {"a,b\n1,\"x\n"}).says("does not end"));
}

TEST_CASE("a list of any length is read, and a refusal names it") {
  std::string text = R"({"note":"[{","hits":{"other":[{"id":0}],"hits":[)";
  for (int i = 0; i < 3000; ++i) {
    text += R"({"id":)" + std::to_string(i) + R"(,"pad":")" + std::string(100, ']') + "\"},\n";
  }
  text += R"({"id":"last"}]},"took":1})";
  const Imported got = imported({"--key", "id", "--list", "hits.hits"}, {text});
  CHECK(got.keys.size() == 3001);
  CHECK(imported({"--key=id"}, {R"({"a":{"b":[{"id":1}]}})"}).says(R"(--list "a.b")"));
  CHECK(imported({"--key=typo"}, {R"({"id":1,"rows":[]})"}).says("has no field"));
  CHECK(imported({"--key=id", "--list=b"}, {R"({"a":[{"id":1}]})"}).says("has no list"));
  CHECK(imported({"--key=id", "--list=a"}, {R"({"a":[{"id":1},2]})"}).says("expected a JSON"));
  CHECK(imported({"--key=id", "--list=a"}, {R"({"a":[{"id":1}],x})"}).says("is not JSON"));
}

TEST_CASE("different parts give different keys") {
  const std::string table = "a,b,c\nx#,y,1\nx,#y,1\nx\\,y,1\n";
  const Words keys = {R"(x\##y)", R"(x#\#y)", R"(x\\#y)"};
  CHECK(imported({"--key", "a,b"}, {table}).keys == keys);
  CHECK(imported({"--key", "a", "--key", "b"}, {table}).keys == keys);
  CHECK(imported({"--key", "c,c"}, {table}).says("several records have the key"));
  CHECK(imported({"--key", "a,b"}, {R"({"a":1,"b":true})"}).keys == Words{"1#true"});
  CHECK(imported({"--key", "a,b"}, {R"({"a,b":"x#"})"}).keys == Words{"x#"});
  CHECK(imported({"--key", "a"}, {R"({"a":{"b":1}})"}).says(R"(like "a.b")"));
}

TEST_CASE("the columns of CSV can be numbers") {
  const std::string table = "name,price,zip\nnail,+.50,01234\nsaw,,20095\n";
  CHECK(imported({"--key=name", "--numbers=price"}, {table}).values ==
        Words{R"({"name":"nail","price":0.50,"zip":"01234"})",
              R"({"name":"saw","price":null,"zip":"20095"})"});
  CHECK(imported({"--key=a"}, {"a,b,zip\n1,2.5,01234\n"}).said.ends_with("--numbers b\n"));
  CHECK(imported({"--key=a", "--numbers=b"}, {"a,b\n1,\"2,5\"\n"}).says("line 2"));
}

TEST_CASE("padded numbers sort as numbers") {
  Words padded;
  for (const char* number : {"-9999999999999999999", "-100", "-5.25", "-5.2", "-5", "-1e-3", "0",
                             "0.001", "5", "5.2", "5.25", "20", "1E+2", "18446744073709551615"}) {
    padded.push_back(numeric_sort_key(std::string(number) + "#z").value());
  }
  CHECK(std::ranges::adjacent_find(padded, std::ranges::greater_equal()) == padded.end());
  CHECK(numeric_sort_key("mon#7.50").value() == "mon#00000000000000000007.5");
  CHECK(numeric_sort_key("-1").value() == "-99999999999999999999");
  CHECK(numeric_sort_key("-0").value() == numeric_sort_key("0").value());
  CHECK_FALSE(numeric_sort_key("1e20"));
  CHECK_FALSE(numeric_sort_key("-1e19"));
  CHECK(imported({"--numeric-sort"}, {"k\t7\tv\n"}).keys == Words{"k/00000000000000000007"});
  CHECK(imported({"--key=k", "--sort-key=s", "--numeric-sort"}, {"k,s\na,7\na,07\n"})
            .says(R"(merge the sort keys "7" and "07")"));
  CHECK(imported({"--key=k", "--sort-key=s"}, {"k,s\na,10\na,11\n"}).says("--numeric-sort") ==
        false);
}

TEST_CASE("several files are one input") {
  const Words files = {"", R"({"_id":{"$oid":"a"}})", R"({"_id":"b","n":{"$numberInt":"1"}})"};
  CHECK(imported({"--key=_id"}, files).values == Words{R"({"_id":"a"})", R"({"_id":"b","n":1})"});
  CHECK(imported({"--key=_id", "--skip=1"}, files).keys == Words{"b"});
  CHECK(imported({"--key=_id"}, {files[2], files[1]}).says("--source mongodb"));
  CHECK(imported({"--key=_id"}, {files[1], files[1]}).says("several records have the key"));
  CHECK(imported({"--key=a"}, {"a,b\n1,x\n", "b,a\ny,2\n"}).keys == Words{"1", "2"});
  CHECK(imported({}, {"a\t1\n", "bad\n"}).keys.empty());
}

TEST_CASE("padding never merges sort keys, and can be repeated") {
  CHECK(imported({"--numeric-sort", "--overwrite"}, {"a\t1.1\tx\na\t1.1\ty\n", "a\t1.10\tz\n"})
            .says(R"(sort keys "1.1" and "1.10" of the key "a")"));
  CHECK(imported({"--numeric-sort"}, {"a\t7\tx\na\t7\ty\n"}).values == Words{"x", "y"});
  CHECK(imported({"--numeric-sort"}, {"a\t1#12e3\tx\na\t1#beef\ty\n"}).says("only some records"));
  const Bytes padded = numeric_sort_key("-5#-0.25").value();
  CHECK(numeric_sort_key(padded).value() == padded);
}

TEST_CASE("repeated keys are refused with the options for exports, and otherwise counted") {
  const std::string rows = "p,mon,1\np,mon,2\n";
  CHECK(imported({"--columns=s,d,h", "--key=s", "--sort-key=d"}, {rows}).says("several records"));
  CHECK(imported({"--key=1", "--value=2"}, {"a,1\n", "a,2\n"}).says("several records"));
  const Imported as_before = imported({"--key=1", "--value=3"}, {rows});
  CHECK(as_before.values == Words{"1", "2"});
  CHECK(as_before.says("repeats in 1 of the records"));
}

TEST_CASE("the CSV of an export is read as its tool has meant it") {
  const Words cassandra = {"--source=cassandra", "--columns=k,v", "--key=k"};
  CHECK(imported(cassandra, {"a;b,x\nc;d,y\n"}).keys == Words{"a;b", "c;d"});
  CHECK(imported(cassandra, {"a;1,5\nb;2\n"}).keys == Words{"a", "b"});
  CHECK(imported({"--key=1"}, {"a|b,x\n"}).says(R"(--separator "," or --separator "|")"));
  CHECK(imported(cassandra, {"[1],x\n"}).keys == Words{"[1]"});
  CHECK(imported(cassandra, {"K,V\na,1\n"}).keys == Words{"a"});
  CHECK(imported(cassandra, {"a,x\\\\ty\n", "b,x\\\\ty\\\\n\n"}).says("all files alike"));
  CHECK(imported(cassandra, {"a,x\n", "b,x\\\\ty\\\\n\n"}).keys == Words{"a", "b"});
  CHECK(imported({"--source=mongodb"}, {"_id,a\nObjectId(5),x\n"}).keys == Words{"ObjectId(5)"});
}

TEST_CASE("a partial export gets a note") {
  CHECK(imported({}, {R"({"results":[{"doc":{"_id":"a"}}],"pending":5})"}).says("5 more changes"));
  CHECK(imported({}, {R"({"docs":[{"_id":"a"}],"bookmark":"g","execution_stats":{}})"})
            .says("has a bookmark"));
  const std::string table = " [json]\n---\n {\"id\": 1}\n\n";
  CHECK(imported({"--key=id"}, {table + "(3 rows)\n"}).says("1 of the 3 rows"));
  CHECK(imported({"--key=id"}, {table}).says("cut off"));
  const Imported whole = imported({"--key=id"}, {table + "(1 rows)\n\nWarnings :\nRead 1\n"});
  CHECK(whole.keys == Words{"1"});
  CHECK_FALSE(whole.says("rows"));
  CHECK(imported({"--source=mongodb"}, {"_id,a\n1,2"}).says("cut off"));
  CHECK_FALSE(imported({"--source=mongodb"}, {"_id,a\n1,2\n"}).says("cut off"));
}

TEST_CASE("encoded values that are stored as they are get a note") {
  CHECK(imported({"--header"}, {"_id,a\nObjectId(1),x\n"}).says("--source mongodb"));
  CHECK(imported({}, {R"(a,C:\\\\dir)"}).says("--source cassandra"));
  CHECK(imported({"--columns=k,v", "--key=k"}, {R"(a,C:\\dir)"}).says("--source cassandra"));
  std::string late;
  for (int i = 0; i < 300; ++i) {
    late += R"({"_id":)" + std::to_string(i) + R"(,"pad":")" + std::string(4000, 'x') + "\"}\n";
  }
  CHECK(
      imported({"--key=_id"}, {late + R"({"_id":"z","d":{"$date":1}})"}).says("--source mongodb"));
}

TEST_CASE("the refusal of an export names its real cause") {
  CHECK_FALSE(imported({}, {"a,say \\\"hi\\\",x\nb,plain\n"}).says("as a title"));
  CHECK_FALSE(imported({"--numeric-sort"}, {"a\t1e56\tx\na\t1\ty\n"}).says("as a title"));
  CHECK(imported({"--key=id"}, {"Report\nid,n\na,1\n", "Report\nid,n\nb,1\n"})
            .says("--skip-lines 1"));
  CHECK(imported({"--key=id"}, {R"({"id":1,"v":1E+400})"}).says(R"(number "1E+400")"));
  CHECK(imported({"--key=id"}, {R"({"id":1,"v":"\ud800"})"}).says("surrogate"));
  CHECK(imported({}, {R"({"_id":1} {"_id":"1"})"}).says(R"(1 and "1")"));
  CHECK(imported({"--source=mongodb"}, {R"({"_id":""})"}).says("its key is empty"));
  CHECK(imported({"--list=Items", "--key=c"}, {R"({"Items":[{"c":{"S":"a"}}]})"})
            .says("--source dynamodb"));
}
