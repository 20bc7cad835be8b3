#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>

#include "base/check.h"
#include "base/codec.h"
#include "storage/merging/changes.h"
#include "storage/merging/tidying.h"
#include "storage/merging/values.h"

using namespace coterie;
using namespace coterie::merging;

namespace {

constexpr std::uint64_t now_ms = 1000;

Bytes shown(const Record& record) {
  std::deque<Bytes> room;
  Bytes out;
  for (const wire::SiblingView& value : all_values(record, now_ms, room)) {
    check(operations_for(value.type, value.value).has_value(), "clients can decode each value");
    out.append(name_of(value.type)).append(value.value);
  }
  return out;
}

}  // namespace

/// The input is read by each decoder. It is also a series of sized parts: those that are changes
/// run on one record, and the others become its elements.
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const BytesView input(reinterpret_cast<const char*>(data), size);
  const auto whole = decode_change(input);
  check(!whole || encode(*whole) == input, "a change has one encoding");
  (void)decode_outcomes(input);
  (void)operations_for(ValueType::set, input);
  (void)operations_for(ValueType::map, input);

  Bytes stored = encode_record("k", {});
  bool has_foreign_elements = false;
  ByteReader reader(input);
  for (std::uint64_t part = 1; reader.ok() && reader.left() > 0 && part < 40; ++part) {
    const BytesView bytes = reader.sized();
    Record record = decode_record("k", stored).value();
    const Dot dot{.actor = ActorId{part}, .sequence = 1};
    if (const auto change = decode_change(bytes)) {
      Draft draft(record, {.first = dot, .timestamp = {now_ms << 16}});
      if (run(draft, *change, {.now_ms = now_ms})) stored = encode_record("k", draft.record());
    } else if (!bytes.empty()) {
      record.context.add(dot);
      const auto* place = std::ranges::lower_bound(record.siblings, dot, {}, &Sibling::dot);
      record.siblings.insert(place, {.dot = dot, .value = bytes});
      stored = encode_record("k", record);
      has_foreign_elements = true;
    } else if (const auto work = due(record, now_ms)) {
      const Bytes before = shown(record);
      stored = tidied("k", record, *work, Generation{part}).value_or(stored);
      const bool is_same = shown(decode_record("k", stored).value()) == before;
      check(is_same || has_foreign_elements, "a purge changes no value");
    }
    (void)shown(decode_record("k", stored).value());
  }
  return 0;
}
