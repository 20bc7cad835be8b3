#include "node/index/terms.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <utility>

#include "base/codec.h"
#include "base/hash.h"
#include "base/planted.h"

namespace coterie::index {
namespace {

__extension__ using WideInteger = __int128;

/// A number is stored as the highest double that is not above it, and the rest. Only integers above
/// 2^53 have a rest.
Bytes encode_parts(double floor, std::uint16_t rest) {
  const auto bits = std::bit_cast<std::uint64_t>(floor == 0 ? 0.0 : floor);
  constexpr std::uint64_t sign = std::uint64_t{1} << 63;
  Bytes out(1, std::to_underlying(Tag::number));
  ByteWriter writer(out);
  writer.u64_sorted((bits & sign) != 0 ? ~bits : bits | sign);
  writer.u16_sorted(rest);
  return out;
}

template <class Integer>
Bytes encode_integer(Integer number) {
  auto floor = static_cast<double>(number);
  if (static_cast<WideInteger>(floor) > number) floor = std::nextafter(floor, -HUGE_VAL);
  return encode_parts(floor, static_cast<std::uint16_t>(number - static_cast<WideInteger>(floor)));
}

void add_combinations(const FieldValues& values, std::size_t field, std::size_t fields,
                      BytesView head, std::vector<Bytes>& terms) {
  for (const BytesView value : values.at(field)) {
    const BytesView part = value.substr(0, limits::index_entry_term_bytes - head.size());
    Bytes term;
    term.reserve(head.size() + part.size());
    term.append(head).append(part);
    if (field + 1 == fields) {
      terms.push_back(std::move(term));
    } else {
      add_combinations(values, field + 1, fields, term, terms);
    }
  }
}

}  // namespace

Bytes encode_truth(bool truth) {
  return {std::to_underlying(Tag::truth), static_cast<char>(truth ? 1 : 0)};
}

Bytes encode_number(double number) {
  return encode_parts(number, 0);
}

Bytes encode_number(std::int64_t number) {
  return encode_integer(number);
}

Bytes encode_number(std::uint64_t number) {
  return encode_integer(number);
}

Bytes encode_prefix(BytesView prefix) {
  Bytes out;
  out.reserve(prefix.size() + 3);
  out += std::to_underlying(Tag::text);
  for (std::size_t zero = prefix.find('\0'); zero != BytesView::npos; zero = prefix.find('\0')) {
    out.append(prefix.substr(0, zero + 1)) += '\xff';
    prefix.remove_prefix(zero + 1);
  }
  out.append(prefix);
  return out;
}

Bytes encode_text(BytesView text) {
  Bytes out = encode_prefix(text);
  out.append(2, '\0');
  return out;
}

Bytes end_of_prefix(BytesView prefix) {
  Bytes out(prefix.substr(0, prefix.find_last_not_of('\xff') + 1));
  out.back() = static_cast<char>(static_cast<unsigned char>(out.back()) + 1);
  return out;
}

void make_set(std::vector<Bytes>& strings) {
  if (strings.size() < 2) return;
  std::ranges::sort(strings);
  strings.erase(std::unique(strings.begin(), strings.end()), strings.end());
}

std::size_t entry_fields(const Bucket& bucket, const Index& index) {
  return bucket.is_merging() && !is_planted("index pairs of fields") ? 1 : index.fields.size();
}

std::size_t count_terms(const FieldValues& values, std::size_t fields) {
  std::size_t count = 1;
  for (std::size_t field = 0; field < fields; ++field) {
    count = std::min(count * values.at(field).size(), limits::index_terms + 1);
  }
  return count;
}

void add_entry_terms(const FieldValues& values, std::size_t fields, std::vector<Bytes>& terms) {
  if (count_terms(values, fields) != 0) add_combinations(values, 0, fields, {}, terms);
}

Bytes tail_of(BytesView stored_key) {
  Bytes out(stored_key.substr(0, sizeof(std::uint64_t)));
  ByteWriter(out).u64(hash64(stored_key));
  return out;
}

}  // namespace coterie::index
