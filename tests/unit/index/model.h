#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <variant>
#include <vector>

#include "base/wire/merging.h"
#include "node/index/query.h"
#include "storage/merging/values.h"
#include "tests/unit/index/rig.h"

/// Answers a query in two ways: with the product's index::Query, and by testing each record. The
/// second way parses no JSON, and uses no encoded terms.
namespace coterie::index::rig {

/// The alternatives are in the order of the results, and the first is null. A long double holds
/// each 64-bit integer.
using Scalar = std::variant<std::monostate, bool, long double, Bytes>;
using Fields = std::map<std::string, std::vector<Scalar>>;

/// A value of a query, and the values that it stands for.
struct Value {
  wire::TermType type = wire::TermType::text;
  Bytes text;
  std::vector<Scalar> meanings = {};

  [[nodiscard]] wire::QueryValue view() const { return {type, text}; }
};

inline Value text_value(const Bytes& text) {
  return {wire::TermType::text, text, {Scalar(text)}};
}
inline Value number_value(const std::string& json) {
  return {wire::TermType::number, json, {Scalar(std::stold(json))}};
}
inline Value truth_value(bool truth) {
  return {wire::TermType::truth, truth ? "true" : "false", {Scalar(truth)}};
}

inline Value null_value() {
  return {wire::TermType::null, "", {Scalar()}};
}

struct Question {
  std::vector<Value> equal = {};
  std::optional<Value> from = {};
  std::optional<Value> to = {};
  std::optional<Value> prefix = {};
  Bytes partition_key = {};
  std::uint32_t limit = 0;
  bool descends = false;
  wire::RangeShape shape = wire::RangeShape::records;
  std::size_t rounds = SIZE_MAX;  ///< the time of a page runs out after so many rounds
  bool includes_to = false;
  std::uint64_t now_ms = 0;

  /// The result points into this object.
  [[nodiscard]] wire::Find find(BytesView cursor = {}) const {
    wire::Find out{.bucket = shop,
                   .index = "by",
                   .partition_key = partition_key,
                   .cursor = cursor,
                   .limit_records = limit,
                   .descends = descends,
                   .shape = shape,
                   .includes_to = includes_to};
    for (const Value& each : equal) out.equal.push_back(each.view());
    if (from) out.from = from->view();
    if (to) out.to = to->view();
    if (prefix) out.prefix = prefix->view();
    return out;
  }

  [[nodiscard]] bool allows(std::size_t field, const Scalar& value) const {
    const auto holds = [&value](const Value& stated, auto relation) {
      return std::ranges::any_of(stated.meanings, [&](const Scalar& meaning) {
        return meaning.index() == value.index() && relation(value, meaning);
      });
    };
    if (field < equal.size()) return holds(equal[field], std::equal_to<>());
    if (field > equal.size()) return true;
    if (value == Scalar()) return field > 0 && !from && !to && !prefix;
    const bool is_end = includes_to && to && holds(*to, std::equal_to<>());
    const Bytes* text = std::get_if<Bytes>(&value);
    return (!from || holds(*from, std::greater_equal<>())) &&
           (!to || is_end || holds(*to, std::less<>())) &&
           (!prefix || (text != nullptr && text->starts_with(prefix->text)));
  }
};

/// The results of one or more pages.
struct Found {
  std::size_t count = 0;
  std::string rows = {};  ///< each has the key, and a hash of the context and the values
  std::size_t pages = 0;
  Bytes cursor = {};
  std::size_t rounds = 0;
  std::size_t gets = 0;

  void add(const wire::ScanEntry& entry) {
    std::uint64_t hash = hash64(entry.context);
    for (const wire::SiblingView& sibling : entry.siblings) hash = hash64(sibling.value, hash);
    rows.append(" ").append(entry.partition_key).append(entry.sort_key);
    rows.append(":").append(std::to_string(hash % 100'000));
    ++count;
  }
  [[nodiscard]] std::string text() const { return std::to_string(count) + " found" + rows; }
};

/// What gets return.
struct Truth {
  std::map<Bytes, Bytes> records;
  std::map<Bytes, Fields, std::less<>> documents;  ///< the fields of each JSON value

  /// The result points into `key`, `room` and this object.
  [[nodiscard]] wire::GetReply get(const Bucket& bucket, const Bytes& key, Bytes& room) const {
    wire::GetReply out{.context = key};
    const auto found = records.find(key);
    if (found == records.end()) return out;
    const Record record = decode_checked_record(found->second).value();
    if (bucket.is_merging()) {
      out.siblings = merging::shown_value(record, 1, room);
    } else {
      for (const Sibling& sibling : record.siblings) out.siblings.push_back({sibling.value});
    }
    return out;
  }

  [[nodiscard]] Fields fields_in(const wire::SiblingView& value) const {
    Fields out;
    if (value.type == wire::ValueType::set) {
      const auto members = merging::decode_set(value.value).value();
      for (const BytesView member : members) out["."].emplace_back(Bytes(member));
    } else if (value.type == wire::ValueType::map) {
      const auto map = merging::decode_map(value.value).value();
      for (const auto& field : map) out[Bytes(field.name)].emplace_back(Bytes(field.value));
    } else if (const auto found = documents.find(value.value); found != documents.end()) {
      out = found->second;
    }
    return out;
  }

  /// Returns for each field the first matching value in the query's order, or nothing at all.
  [[nodiscard]] std::vector<Scalar> first(const Index& definition, const Question& question,
                                          const wire::SiblingView& value) const {
    Fields fields = fields_in(value);
    std::vector<Scalar> out;
    for (const std::string& name : definition.fields) {
      std::vector<Scalar>& all = fields[name];
      // A null counts only in a field without other values.
      const bool has_null = std::erase(all, Scalar()) > 0;
      if (all.empty() && (has_null || !out.empty())) all.emplace_back();
      std::erase_if(all, [&](const Scalar& each) { return !question.allows(out.size(), each); });
      if (all.empty()) return {};
      std::sort(all.begin(), all.end());
      out.push_back(question.descends ? all.back() : all.front());
    }
    return out;
  }

  /// Answers a query on the first index of the bucket.
  [[nodiscard]] Found expected(const Bucket& bucket, const Question& question) const {
    std::vector<std::tuple<std::vector<Scalar>, Bytes, Bytes>> matches;
    Bytes room;
    for (const auto& [key, record] : records) {
      const BytesView partition_key = decode_key(key)->partition_key;
      if (!question.partition_key.empty() && partition_key != question.partition_key) continue;
      std::vector<Scalar> best;
      const wire::GetReply reply = get(bucket, key, room);
      for (const wire::SiblingView& sibling : reply.siblings) {
        std::vector<Scalar> term = first(bucket.indexes.at(0), question, sibling);
        const bool is_earlier = best.empty() || (question.descends ? best < term : term < best);
        if (!term.empty() && is_earlier) best = std::move(term);
      }
      if (!best.empty()) matches.emplace_back(std::move(best), tail_of(key), key);
    }
    if (question.shape == wire::RangeShape::count) return {.count = matches.size()};
    std::sort(matches.begin(), matches.end());
    if (question.descends) std::ranges::reverse(matches);
    Found out;
    for (const auto& [term, tail, key] : matches) {
      wire::GetReply reply = get(bucket, key, room);
      for (wire::SiblingView& sibling : reply.siblings) {
        if (question.shape == wire::RangeShape::keys) sibling.value = {};
      }
      const KeyParts parts = decode_key(key).value();
      out.add({parts.partition_key, parts.sort_key, reply.context, reply.siblings});
    }
    return out;
  }
};

using Gather = std::function<Result<Candidates>(const wire::IndexScan&)>;

/// Takes the entries of one copy. `copy` must outlive the result.
inline Gather from_copy(Copy& copy) {
  return [&copy](const wire::IndexScan& scan) -> Result<Candidates> {
    KeptIndex::Page page;
    if (auto done = copy.indexes().read(scan, page); !done) return std::unexpected(done.error());
    Candidates out(scan.descends);
    out.add(page.reply);
    return out;
  };
}

/// Runs queries on the first index of a bucket, in the same way as queries::Queries.
class Asker {
 public:
  explicit Asker(const Truth& truth) : truth_(truth) {}

  /// Adds the page at `out.cursor` to `out`.
  Result<void> next_page(const Bucket& bucket, const Question& question, const Gather& gather,
                         Found& out) {
    auto query = Query::make(question.find(out.cursor), bucket, bucket.indexes.at(0));
    if (!query) return std::unexpected(query.error());
    for (std::size_t round = 0; !query->is_complete(); ++round) {
      if (round >= question.rounds && query->has_advanced()) break;
      if (round > rounds_most) return fail(ErrorCode::internal, "a page never ends");
      wire::IndexScan scan = query->scan();
      scan.has_token = !question.partition_key.empty();
      scan.token = hash64(question.partition_key);
      scan.now_ms = question.now_ms;
      ++out.rounds;
      auto candidates = gather(scan);
      if (!candidates) return std::unexpected(candidates.error());
      const auto keys = query->choose(*std::move(candidates));
      if (!keys) return std::unexpected(keys.error());
      if (!*keys) continue;
      out.gets += (*keys)->size();
      for (const Bytes& key : **keys)
        query->on_record(key, truth_.get(bucket, key, room_), reader_);
      query->end_round();
    }
    query->abandon_round();
    const wire::FindReply page = query->page();
    if (question.limit != 0 && page.entries.size() > question.limit) {
      return fail(ErrorCode::internal, "a page exceeds its limit");
    }
    for (const wire::ScanEntry& entry : page.entries) out.add(entry);
    out.count += page.count;
    out.cursor = page.cursor;
    ++out.pages;
    return {};
  }

  /// Reads all pages from `cursor` on.
  Result<Found> ask(const Bucket& bucket, const Question& question, const Gather& gather,
                    BytesView cursor = {}) {
    Found out{.cursor = Bytes(cursor)};
    while (out.pages == 0 || !out.cursor.empty()) {
      if (out.pages > rounds_most) return fail(ErrorCode::internal, "a query never ends");
      const auto done = next_page(bucket, question, gather, out);
      if (!done) return std::unexpected(done.error());
    }
    return out;
  }

 private:
  static constexpr std::size_t rounds_most = 5000;

  const Truth& truth_;
  TermReader reader_;
  Bytes room_;
};

inline std::string text_of(const Result<Found>& found) {
  return found ? found->text() : found.error().message;
}

}  // namespace coterie::index::rig
