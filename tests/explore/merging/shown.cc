#include "tests/explore/merging/shown.h"

#include "base/wire/merging.h"
#include "storage/merging/values.h"
#include "storage/records/versions.h"
#include "tests/explore/world_key.h"

namespace coterie::explore::merge {
namespace {

std::string in_words(const wire::SiblingView& value) {
  std::string out;
  if (value.type == wire::ValueType::set) {
    const auto members = merging::decode_set(value.value);
    for (const BytesView member : members.value()) out.append(" ").append(member);
  } else if (value.type == wire::ValueType::map) {
    const auto fields = merging::decode_map(value.value);
    for (const merging::Field& field : fields.value()) {
      out.append(" ").append(field.name).append(field.is_counter ? "=+" : "=").append(field.value);
    }
  } else {
    out.append(value.type == wire::ValueType::counter ? " +" : " ").append(value.value);
  }
  return out.size() <= 1 ? "an empty value" : out.substr(1);
}

}  // namespace

Records::Id Shown::merged(Records::Id a, Records::Id b) {
  if (a == 0 || b == 0 || a == b) return a == 0 ? b : a;
  const auto [at, is_new] = merged_.try_emplace({a, b});
  if (is_new) {
    const Record both = sync(decode_record(key(), records.bytes(a)).value(),
                             decode_record(key(), records.bytes(b)).value(), Resolver::merge);
    at->second = records.id_of(encode_record(key(), both));
  }
  return at->second;
}

const Shown::Value& Shown::value(Records::Id record, std::uint64_t now_ms) {
  const auto [at, is_new] = values_.try_emplace({record, now_ms});
  if (is_new && record != 0) {
    Bytes room;
    const Record decoded = decode_record(key(), records.bytes(record)).value();
    for (const auto& value : merging::shown_value(decoded, now_ms, room)) {
      at->second = {.text = in_words(value), .expires_ms = value.expires_ms};
    }
  }
  return at->second;
}

}  // namespace coterie::explore::merge
