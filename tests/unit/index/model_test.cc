#include "tests/unit/index/model.h"

#include <doctest/doctest.h>

#include <deque>
#include <string>
#include <vector>

#include "base/random.h"
#include "storage/merging/elements.h"
#include "tests/scale.h"

namespace coterie::index::model_test {

using namespace rig;

/// Returns a few values, so that records often have equal ones. The long texts end near the byte
/// at which an entry cuts its term, or differ only after it.
std::vector<Value> drawn_values(Random& random) {
  std::vector<Value> all = {truth_value(false), truth_value(true), null_value(),
                            text_value(Bytes("a\0b", 3))};
  for (const char* json : {"1", "1.0", "1e0", "-0", "2.5", "-3", "40", "9007199254740992",
                           "9007199254740993", "18446744073709551615"}) {
    all.push_back(number_value(json));
  }
  for (const char* text : {"", "1", "true", "a", "ab", "x"}) all.push_back(text_value(text));
  const Bytes head(limits::index_entry_term_bytes, 'x');
  std::vector<Value> out = {text_value(head + "a"), text_value(head + "b"),
                            text_value(head.substr(random.below(5))),
                            text_value(head.substr(random.below(16)))};
  for (int i = 0; i < 5; ++i) out.push_back(all[random.below(all.size())]);
  return out;
}

Bytes json_of(const Value& value) {
  if (value.type == wire::TermType::null) return "null";
  if (value.type != wire::TermType::text) return value.text;
  Bytes out = "\"";
  for (const char byte : value.text) out += byte == '\0' ? Bytes("\\u0000") : Bytes(1, byte);
  return out + '"';
}

/// Three copies of one bucket. Each write reaches two or three of them.
class Cluster {
 public:
  Cluster(std::uint64_t seed, Resolver resolver, std::vector<std::string> fields, TermForm form)
      : random_(seed),
        values_(drawn_values(random_)),
        epoch_(with_index(epoch_of(resolver), std::move(fields), form)),
        bucket_(epoch_->buckets()[0]) {
    for (int i = 0; i < 3; ++i) {
      Copy& copy = copies_.emplace_back(epoch_of(resolver));
      for (const std::uint64_t token : {UINT64_MAX / 3, UINT64_MAX / 3 * 2}) {
        copy.add_fillers(Token{token});
      }
    }
  }

  void write() {
    const Bytes key = key_for(drawn_partition_key(), std::to_string(random_.below(5)));
    if (random_.chance(0.05)) {
      truth_.records.erase(key);
      for (Copy& copy : copies_) copy.replace(key, {});
      return;
    }
    Bytes& all = truth_.records[key];
    const Bytes seen = random_.chance(0.6) ? any_copy().record_at(key) : Bytes();
    const Bytes record = version_of(key, ++writes_, drawn_siblings(), context_in(seen));
    all = merged(key, all, record, bucket_.resolver);
    const std::uint64_t away = random_.below(4);
    for (std::size_t i = 0; i < copies_.size(); ++i) {
      if (i != away) copies_[i].merge(key, record);
    }
  }

  /// Lets one copy learn of the index, work on it, restart, or lose its entries.
  void disturb() {
    Copy& copy = any_copy();
    const std::uint64_t what = random_.below(20);
    if (what < 3) copy.learn(epoch_);
    if (what == 3 && copy.indexes().save()) copy.restart();
    if (what == 4) copy.indexes().begin_scrub();
    if (what == 5 && random_.chance(0.3)) copy.lose_entries();
    if (what > 10) copy.step();
  }

  /// Ends the builds. Each copy must then have the entries and the counts of a new build.
  void check_entries() {
    for (Copy& copy : copies_) {
      copy.learn(epoch_);
      copy.finish();
      Copy fresh(epoch_);
      for (const auto& [key, record] : copy.contents(Space::records)) {
        if (bucket_of_key(key) == shop) fresh.replace(key, record);
      }
      fresh.finish();
      REQUIRE((copy.contents(Space::hints) == fresh.contents(Space::hints)));
      REQUIRE(copy.counts() == fresh.counts());
    }
  }

  /// Returns the number of results.
  std::size_t check_query() {
    const Question question = drawn_question();
    const Found expected = truth_.expected(bucket_, question);
    const Gather two = [this](const wire::IndexScan& scan) { return gather(scan); };
    REQUIRE(text_of(asker_.ask(bucket_, question, two)) == expected.text());
    return expected.count;
  }

  /// Fewer values make larger groups.
  void keep_values(std::size_t count) {
    while (values_.size() > count) {
      values_.erase(values_.begin() + static_cast<std::ptrdiff_t>(random_.below(values_.size())));
    }
  }

  std::size_t later_lists = 0;  ///< how many rounds have read the list of a later field

 private:
  Copy& any_copy() { return copies_[random_.below(copies_.size())]; }
  const Value& any_value() { return values_[random_.below(values_.size())]; }
  Bytes drawn_partition_key() { return Bytes(1, static_cast<char>('a' + random_.below(6))); }

  /// Returns the JSON of one value or of an array, and adds the values to `out`.
  Bytes drawn_json(std::vector<Scalar>& out, bool is_long) {
    const std::uint64_t size = is_long ? 70 : random_.chance(0.6) ? 1 : random_.below(4);
    Bytes json;
    for (std::uint64_t i = 0; i < size; ++i) {
      const Value value = is_long && i > 0 ? number_value(std::to_string(i)) : any_value();
      json.append(i == 0 ? "" : ",").append(json_of(value));
      out.push_back(value.meanings.front());
    }
    return size == 1 ? json : '[' + json + ']';
  }

  Bytes drawn_document() {
    if (random_.chance(0.05)) return "no JSON";
    Fields fields;
    Bytes json;
    if (random_.chance(bucket_.indexes[0].fields[0] == "." ? 0.9 : 0.05)) {
      json = drawn_json(fields["."], false);
    } else {
      const bool is_wide = random_.chance(0.04);
      json = "{\"a\":" + drawn_json(fields["a"], is_wide);
      if (is_wide || random_.chance(0.8)) json += ",\"b\":" + drawn_json(fields["b"], is_wide);
      if (random_.chance(0.2)) json += R"(,"odd":[NaN,"\ud83d",1e999])";
      json += ",\"n\":{\"c\":" + drawn_json(fields["n.c"], false) + "}}";
    }
    if (random_.chance(0.2)) json.append(limits::large_value_bytes, ' ');
    truth_.documents[json] = std::move(fields);
    return json;
  }

  std::vector<Bytes> drawn_siblings() {
    using merging::ElementKind;
    using merging::encode_element;
    using merging::Scope;
    if (random_.chance(0.1)) return {};
    if (!bucket_.is_merging()) return {drawn_document()};
    if (random_.chance(0.2)) return {encode_element({}, ElementKind::text, drawn_document())};
    const bool is_set = random_.chance(bucket_.indexes[0].fields[0] == "." ? 0.9 : 0.1);
    std::vector<Bytes> out;
    for (const char* field : {"a", "b", "n.c"}) {
      if (random_.chance(0.3)) continue;
      const Bytes& text = any_value().text;
      out.push_back(is_set ? encode_element({Scope::set, text}, ElementKind::member, {})
                           : encode_element({Scope::map, field}, ElementKind::text, text));
    }
    return out;
  }

  static Value as_word(const Value& value) {
    if (value.type == wire::TermType::null) return value;
    Value out{wire::TermType::word, value.text, {Scalar(value.text)}};
    if (value.type != wire::TermType::text) out.meanings.push_back(value.meanings.front());
    if (value.text == "1") out.meanings.emplace_back(1.0L);
    if (value.text == "true") out.meanings.emplace_back(true);
    return out;
  }

  Question drawn_question() {
    const Index& definition = bucket_.indexes[0];
    const std::size_t fields = definition.fields.size();
    std::size_t equal = random_.chance(0.4) ? 0 : random_.below(fields + 1);
    if (definition.form == TermForm::hashed) {
      equal = bucket_.is_merging() ? std::max<std::size_t>(equal, 1) : fields;
    }
    // If words name all of several fields, their meanings may come in any order.
    const bool has_words = random_.chance(0.3) && (equal < fields || fields == 1);
    const auto stated = [has_words](const Value& each) { return has_words ? as_word(each) : each; };
    Question out;
    while (out.equal.size() < equal) out.equal.push_back(stated(any_value()));
    const Value& one = any_value();
    const Value& other = any_value();
    if (equal < fields && one.type != wire::TermType::null) {
      out.includes_to = random_.chance(0.4);
      if (random_.chance(0.3)) out.from = stated(one);
      if (random_.chance(0.5) && other.type == one.type) out.to = stated(other);
      if (random_.chance(0.3) && one.type == wire::TermType::text) {
        const std::size_t cut = std::min<std::size_t>(one.text.size(), random_.below(3));
        out.prefix = text_value(one.text.substr(0, one.text.size() - cut));
      }
    }
    if (random_.chance(0.2)) out.partition_key = drawn_partition_key();
    out.limit = static_cast<std::uint32_t>(random_.below(6));
    out.descends = random_.chance(0.5);
    if (random_.chance(0.2)) out.shape = wire::RangeShape::keys;
    if (random_.chance(0.2)) out.shape = wire::RangeShape::count;
    if (random_.chance(0.3)) out.rounds = 1 + random_.below(3);
    return out;
  }

  /// Asks two copies, which may send short pages.
  Result<Candidates> gather(wire::IndexScan scan) {
    Candidates out(scan.descends);
    later_lists += scan.field > 0 ? 1 : 0;
    const std::uint64_t away = random_.below(3);
    const auto most = static_cast<std::uint32_t>(1 + random_.below(12));
    if (random_.chance(0.7)) scan.limit_records = std::min(scan.limit_records, most);
    for (std::size_t i = 0; i < copies_.size(); ++i) {
      if (i == away) continue;
      KeptIndex::Page page;
      const auto done = copies_[i].indexes().read(scan, page);
      if (!done) return std::unexpected(done.error());
      out.add(page.reply);
    }
    return out;
  }

  Random random_;
  std::vector<Value> values_;
  SharedEpoch epoch_;
  const Bucket& bucket_;
  std::deque<Copy> copies_;
  Truth truth_;
  Asker asker_{truth_};
  std::uint64_t writes_ = 0;
};

TEST_CASE("queries return what a test of each record returns, in the same order") {
  const std::vector<std::string> shapes[] = {{"a"}, {"."}, {"a", "b"}, {"b", "n.c", "a"}};
  const Resolver resolvers[] = {Resolver::siblings, Resolver::merge, Resolver::lww};
  std::size_t results = 0;
  for (std::uint64_t seed = 0; seed < (test::is_small() ? 12U : 36U); ++seed) {
    CAPTURE(seed);
    const TermForm form = seed % 5 == 4 ? TermForm::hashed : TermForm::plain;
    Cluster cluster(seed, resolvers[seed % 3], shapes[seed % 4], form);
    for (int part = 0; part < 2; ++part) {
      for (int i = 0; i < 70; ++i) {
        cluster.write();
        cluster.disturb();
      }
      cluster.check_entries();
      for (int i = 0; i < 20; ++i) results += cluster.check_query();
    }
  }
  CHECK(results > 500);
}

TEST_CASE("that holds in the lists of a merging bucket, whose copies differ") {
  const std::vector<std::string> shapes[] = {{"a", "b"}, {"b", "n.c", "a"}};
  std::size_t later_lists = 0;
  for (std::uint64_t seed = 0; seed < (test::is_small() ? 4U : 24U); ++seed) {
    CAPTURE(seed);
    Cluster cluster(seed, Resolver::merge, shapes[seed % 2], TermForm::plain);
    cluster.keep_values(2 + seed % 3);
    for (int i = 0; i < 120; ++i) cluster.write();
    cluster.check_entries();
    for (int i = 0; i < 40; ++i) cluster.check_query();
    later_lists += cluster.later_lists;
  }
  CHECK(later_lists > 100);
}

}  // namespace coterie::index::model_test
