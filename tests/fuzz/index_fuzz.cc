// The first byte says what the rest is: the stored state of an index, a JSON value, a query, or the
// inner part of a cursor. Stored bytes and cursors get a right checksum first, so that the fuzzer
// reaches their fields.

#include <cstddef>
#include <cstdint>

#include "base/codec.h"
#include "node/index/field_types.h"
#include "tests/unit/index/model.h"

namespace coterie::index::rig {
namespace {

/// One copy with a few records, and an index of two fields.
struct FuzzedShop {
  FuzzedShop() : copy(with_index(epoch_of(), {"a", "b"})), bucket(copy.epoch()->buckets()[0]) {
    const Bytes cut = "{\"b\":[2,1],\"a\":\"" + Bytes(limits::index_entry_term_bytes, 'x');
    const Bytes values[] = {R"({"a":1,"b":"x"})", R"({"a":[1,"1",true],"b":[2,""]})", cut + "2\"}",
                            cut + "1\"}"};
    for (const Bytes& value : values) {
      const Bytes key = key_for(std::to_string(truth.records.size()));
      truth.records[key] = version_of(key, 1, {value});
      copy.replace(key, truth.records[key]);
    }
    copy.finish();
  }

  Copy copy;
  const Bucket& bucket;
  Truth truth;
  Asker asker{truth};
};

Bytes with_hash(Bytes bytes, std::uint64_t seed) {
  ByteWriter(bytes).u64(hash64(bytes, seed));
  return bytes;
}

void fuzz_stored(BytesView input) {
  const Bytes value = with_hash(Bytes(input), 7);
  const Progress progress = decode_progress(progress_key(7), value);
  const Progress again = decode_progress(progress_key(7), encode_progress(progress));
  check(again.phase == progress.phase && again.counts == progress.counts, "progress comes back");
  if (const auto terms = decode_term_list(value, 7)) {
    check(decode_term_list(encode_term_list(*terms, 7), 7) == terms, "a term list comes back");
  }
  (void)decode_secret(value, 7);
  (void)decode_progress(input, input);
  (void)key_in_entry(input, input, shop);
}

void fuzz_value(const Bucket& bucket, BytesView input) {
  TermReader reader;
  const Bytes stored = version_of("key", 1, {Bytes(input)});
  const Index* const definitions[] = {bucket.indexes.data()};
  const Terms terms = reader.terms_of(*decode_record("key", stored), bucket, definitions).at(0);
  check(reader.check_value(input, bucket).has_value() != terms.is_wide(),
        "a put is refused exactly if it has too many terms");
  std::size_t entry_bytes = 0;
  const FieldValues values = reader.fields_of({input}, bucket.indexes[0]);
  const bool is_null = values.common[0] == std::vector{encode_null()};
  const Question question{.equal = std::vector<Value>(is_null ? 1 : 0, null_value())};
  const auto lowest =
      Conditions::of(question.find(), bucket, bucket.indexes[0])->first_match(values, entry_bytes);
  check(lowest.has_value() != terms.all.empty(), "exactly the values with entries can match");
  check(!lowest || terms.is_wide() || terms.all.front() == lowest->substr(0, entry_bytes),
        "a query and an owner find the same lowest term");
}

/// Reads the input as a text of each type, and as a value with elements and positions.
void fuzz_types(BytesView input) {
  for (const FieldType type : {FieldType::number, FieldType::time, FieldType::nocase}) {
    const auto value = with_type(type, encode_text(input));
    if (value)
      check(rounded(*value) < end_of_rounded(end_of_prefix(*value)), "a range has its value");
  }
  JsonFields json;
  json.parse(input);
  const Index definition{.name = "by", .fields = {"a.b", "a.0.c", "a.1"}, .same_element = "a"};
  const FieldValues values = FieldValues::of(json, definition, 3);
  std::vector<Bytes> terms;
  if (!values.is_wide(3)) values.add_entry_terms(definition, 3, terms);
  check(terms.size() <= limits::index_terms, "a value that is not wide has few terms");
}

/// Each value has one byte for its role and its type, and then its sized text.
void fuzz_query(FuzzedShop& store, BytesView input) {
  Question question{.shape = wire::RangeShape::count};
  for (ByteReader reader(input); reader.ok() && reader.left() > 0;) {
    const std::uint8_t head = reader.u8();
    Value value{static_cast<wire::TermType>(head >= 240 ? 4 : head % 4), Bytes(reader.sized())};
    std::optional<Value>* const roles[] = {nullptr, &question.from, &question.to, &question.prefix};
    question.includes_to = (head & 16) != 0;
    if (auto* role = roles[head / 4 % 4]) {
      *role = std::move(value);
    } else {
      question.equal.push_back(std::move(value));
    }
  }
  const auto counted = store.asker.ask(store.bucket, question, from_copy(store.copy));
  if (!counted) return check(counted.error().code == ErrorCode::invalid_argument, "a query ends");
  question.shape = wire::RangeShape::keys;
  question.limit = 1;
  question.descends = input.size() % 2 == 1;
  const auto paged = store.asker.ask(store.bucket, question, from_copy(store.copy));
  check(paged && paged->count == counted->count, "the pages have as many records as the count");
}

void fuzz_cursor(FuzzedShop& store, BytesView input) {
  const Question question{.limit = 1, .descends = input.size() % 2 == 1};
  Found first;
  check(store.asker.next_page(store.bucket, question, from_copy(store.copy), first).has_value(),
        "the first page is found");
  // A cursor begins with its format, the index's id and the query's hash.
  const Bytes cursor = with_hash(first.cursor.substr(0, 17).append(input), 0);
  const auto found = store.asker.ask(store.bucket, question, from_copy(store.copy), cursor);
  check(found ? found->count <= store.truth.records.size()
              : found.error().code == ErrorCode::invalid_argument,
        "a query from any cursor ends, and returns no record twice");
}

}  // namespace
}  // namespace coterie::index::rig

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace coterie::index::rig;
  if (size == 0) return 0;
  static FuzzedShop store;
  const coterie::BytesView input(reinterpret_cast<const char*>(data) + 1, size - 1);
  if (data[0] % 4 == 0) fuzz_stored(input);
  if (data[0] % 4 == 1) fuzz_value(store.bucket, input);
  if (data[0] % 4 == 1) fuzz_types(input);
  if (data[0] % 4 == 2) fuzz_query(store, input);
  if (data[0] % 4 == 3) fuzz_cursor(store, input);
  return 0;
}
