#include "node/ports/rest/formats/url.h"

#include <algorithm>
#include <utility>

#include "base/codec.h"
#include "base/text/base64.h"
#include "base/text/text.h"
#include "base/wire/precheck.h"
#include "node/ports/rest/formats/limits.h"
#include "node/ports/rest/formats/texts.h"

namespace coterie::rest {
namespace {

constexpr std::string_view buckets_prefix = "/v1/buckets/";
constexpr std::string_view bucket_shape = "/v1/buckets/{bucket}";
constexpr std::string_view shapes_in_bucket[] = {"/v1/buckets/{bucket}/keys/{key}",
                                                 "/v1/buckets/{bucket}/keys",
                                                 "/v1/buckets/{bucket}/indexes/{index}",
                                                 "/v1/buckets/{bucket}/indexes",
                                                 "/v1/buckets/{bucket}/batch",
                                                 "/v1/buckets/{bucket}/transaction",
                                                 "/v1/buckets/{bucket}/feed",
                                                 "/v1/buckets/{bucket}/readers/{reader}",
                                                 bucket_shape};

constexpr std::uint8_t range_place_format = 1;
/// The format for descending ranges has the same fields. Older nodes refuse this format.
constexpr std::uint8_t descending_place_format = 2;

template <class Number>
bool read_number(std::string_view text, Number& into, std::uint64_t least, std::uint64_t most) {
  const auto number = whole_number(text);
  into = static_cast<Number>(number.value_or(0));
  return number && *number >= least && *number <= most;
}

bool read_quorum(std::string_view text, wire::Quorum& into) {
  using wire::Quorum;
  constexpr std::pair<std::string_view, std::uint8_t> words[] = {{"quorum", Quorum::quorum},
                                                                 {"all", Quorum::all},
                                                                 {"local", Quorum::local},
                                                                 {"each", Quorum::each}};
  for (const auto& [word, count] : words) {
    into.count = count;
    if (text == word) return true;
  }
  return read_number(text, into.count, 1, limits::copies_most);
}

bool read_choice(std::string_view text, bool& into, std::string_view no = "false",
                 std::string_view yes = "true") {
  into = text == yes;
  return into || text == no;
}

bool read_bytes(std::string_view text, Bytes& into) {
  into = text;
  return true;
}

struct ParameterRow {
  std::string_view name;
  std::string_view must_be;
  bool (*read)(std::string_view text, Parameters& out);
};

constexpr std::string_view a_quorum = "a number of owners, quorum, all, local or each";
constexpr std::string_view a_truth = "true or false";

constexpr ParameterRow parameter_rows[] = {
    {"r", a_quorum, [](auto text, auto& out) { return read_quorum(text, out.quorums.r); }},
    {"w", a_quorum, [](auto text, auto& out) { return read_quorum(text, out.quorums.w); }},
    {"sloppy", a_truth,
     [](auto text, auto& out) {
       out.quorums.sloppy = text == "true" ? wire::Sloppy::yes : wire::Sloppy::no;
       return text == "true" || text == "false";
     }},
    {"durability", "commit or interval",
     [](auto text, auto& out) {
       out.quorums.durability =
           text == "commit" ? wire::Durability::commit : wire::Durability::interval;
       return text == "commit" || text == "interval";
     }},
    {"key", "a key that is not empty",
     [](auto text, auto& out) { return !text.empty() && read_bytes(text, out.key); }},
    {"sort_key", "", [](auto text, auto& out) { return read_bytes(text, out.sort_key); }},
    {"from", "", [](auto text, auto& out) { return read_bytes(text, out.from); }},
    {"to", "", [](auto text, auto& out) { return read_bytes(text, out.to); }},
    {"through", "", [](auto text, auto& out) { return read_bytes(text, out.through); }},
    {"null", a_truth, [](auto text, auto& out) { return read_choice(text, out.means_null); }},
    {"prefix", "", [](auto text, auto& out) { return read_bytes(text, out.prefix); }},
    {"value", "", [](auto text, auto& out) { return read_bytes(text, out.values.emplace_back()); }},
    {"descending", a_truth, [](auto text, auto& out) { return read_choice(text, out.descends); }},
    {"only", "keys or count",
     [](auto text, auto& out) {
       out.shape = text == "keys" ? wire::RangeShape::keys : wire::RangeShape::count;
       return text == "keys" || text == "count";
     }},
    {"cursor", "the cursor of a page, unchanged",
     [](auto text, auto& out) {
       const auto cursor = from_any_base64(text);
       return cursor && read_bytes(*cursor, out.cursor);
     }},
    {"ttl_ms", "a number of milliseconds from 1 to a hundred years",
     [](auto text, auto& out) {
       return read_number(text, out.ttl_ms, 1, limits::time_to_live_most.count());
     }},
    {"precheck", "unchanged or absent",
     [](auto text, auto& out) {
       out.precheck = wire::precheck_named(text).value_or(wire::Precheck::none);
       return out.precheck != wire::Precheck::none;
     }},
    {"partition", "the number of a partition",
     [](auto text, auto& out) {
       return read_number(text, out.partition.emplace().value, 0, limits::partitions_most);
     }},
    {"limit", "a number from 1 to 1000",
     [](auto text, auto& out) {
       return read_number(text, out.limit, 1, limits::scan_page_records);
     }},
    {"part", "a number from 1 to `parts`",
     [](auto text, auto& out) { return read_number(text, out.part, 1, limits::partitions_most); }},
    {"parts", "a number from 1 to the number of partitions",
     [](auto text, auto& out) { return read_number(text, out.parts, 1, limits::partitions_most); }},
    {"key_encoding", "percent or base64",
     [](auto text, auto& out) {
       return read_choice(text, out.has_base64_keys, "percent", "base64");
     }},
    {"format", "raw or json",
     [](auto text, auto& out) { return read_choice(text, out.wants_json, "raw", "json"); }},
    {"from_now", a_truth, [](auto text, auto& out) { return read_choice(text, out.from_now); }},
    {"follow", a_truth, [](auto text, auto& out) { return read_choice(text, out.follows); }},
};
static_assert(limits::scan_page_records == 1000);

bool has_word(std::string_view words, std::string_view word) {
  while (!words.empty()) {
    const auto [first, rest] = cut_at(words, ' ');
    if (first == word) return true;
    words = rest;
  }
  return false;
}

}  // namespace

Result<Path> parse_path(std::string_view raw_path) {
  if (!raw_path.starts_with(buckets_prefix)) return Path{.shape = raw_path};
  const std::string_view rest = raw_path.substr(buckets_prefix.size());
  const std::string_view raw_bucket = rest.substr(0, rest.find('/'));
  const std::string_view inner = rest.substr(raw_bucket.size());
  for (const std::string_view shape : shapes_in_bucket) {
    const std::string_view pattern = shape.substr(bucket_shape.size());
    const std::string_view fixed = pattern.substr(0, pattern.find('{'));
    if (fixed == pattern ? inner != fixed : !inner.starts_with(fixed)) continue;
    auto bucket = percent_decoded(raw_bucket);
    auto name = percent_decoded(inner.substr(fixed.size()));
    if (!bucket || !name) return invalid("two hexadecimal digits must follow each % in the path");
    Path out{.shape = shape, .bucket = *std::move(bucket)};
    (shape.ends_with("{index}") ? out.index : out.name) = *std::move(name);
    return out;
  }
  return Path{};
}

Result<Parameters> parse_parameters(const http::Pairs& query, std::string_view allowed, Bytes key) {
  Parameters out{.key = std::move(key)};
  for (const auto& [name, value] : query) {
    const auto* row = std::ranges::find(parameter_rows, name, &ParameterRow::name);
    if (row == std::end(parameter_rows) || !has_word(allowed, name)) {
      return invalid("this request has no parameter " + shown(name) +
                     (allowed.empty() ? "" : "; it has: " + std::string(allowed)));
    }
    if (name != "value" && http::find_value(query, name) != &value)
      return invalid("the parameter " + name + " is given twice");
    if (!row->read(value, out))
      return invalid("the parameter " + name + " must be " + std::string(row->must_be));
  }
  if (out.part > out.parts) return invalid("the parameter part must not be greater than parts");
  if (!out.has_base64_keys) return out;
  std::vector<Bytes*> encoded = {&out.key, &out.sort_key, &out.from,
                                 &out.to,  &out.through,  &out.prefix};
  for (Bytes& value : out.values) encoded.push_back(&value);
  for (Bytes* each : encoded) {
    auto decoded = from_any_base64(*each);
    if (!decoded) return invalid("with key_encoding=base64, " + shown(*each) + " must be Base64");
    *each = *std::move(decoded);
  }
  return out;
}

Result<void> check_key(BytesView key, BytesView sort_key) {
  if (key.empty()) return invalid("the key is empty");
  const std::size_t size = key.size() + sort_key.size();
  if (size <= limits::key_bytes) return {};
  return fail(ErrorCode::too_large,
              "key and sort key have " + std::to_string(size) + " bytes; at most " +
                  std::to_string(limits::key_bytes) + " are allowed, and " +
                  std::to_string(limits::register_key_bytes) + " in a linearizable partition key");
}

Result<wire::SortKeyRange> sort_keys_of(const Parameters& asked) {
  const BytesView longest =
      std::max<BytesView>({asked.from, asked.to, asked.prefix},
                          [](BytesView one, BytesView other) { return one.size() < other.size(); });
  if (!asked.key.empty()) {
    if (auto fine = check_key(asked.key, longest); !fine) return std::unexpected(fine.error());
  } else if (!longest.empty() || asked.descends) {
    return invalid("the parameters from, to, prefix and descending need the parameter key");
  }
  return wire::with_prefix({asked.from, asked.to}, asked.prefix);
}

Bytes encode(const RangePlace& place) {
  Bytes out;
  ByteWriter writer(out);
  writer.u8(place.descends ? descending_place_format : range_place_format);
  writer.u8(place.is_scanned ? 1 : 0);
  writer.u32(place.partition.value);
  writer.sized(place.scan_cursor);
  writer.sized(place.next_sort_key);
  for (const Bytes& key : place.deferred) writer.sized(key);
  return out;
}

Result<RangePlace> decode_range_place(BytesView cursor) {
  ByteReader reader(cursor);
  RangePlace out;
  const std::uint8_t format = reader.u8();
  out.descends = format == descending_place_format;
  bool is_good = out.descends || format == range_place_format;
  out.is_scanned = reader.u8() != 0;
  out.partition = PartitionId{reader.u32()};
  out.scan_cursor = reader.sized();
  out.next_sort_key = reader.sized();
  while (is_good && reader.ok() && reader.left() > 0) {
    out.deferred.emplace_back(reader.sized());
    is_good =
        check_key(out.deferred.back(), {}) && out.deferred.size() <= limits::rest_deferred_keys;
  }
  if (is_good && reader.ok() && out.scan_cursor.size() <= limits::cursor_bytes &&
      out.next_sort_key.size() <= limits::key_bytes) {
    return out;
  }
  return invalid("this is not the cursor of a range; pass the cursor of a page unchanged");
}

}  // namespace coterie::rest
