#include "storage/merging/elements.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/codec.h"

namespace coterie::merging {
namespace {

__extension__ using UnsignedTotal = unsigned __int128;

/// No chain gets near these bounds. They keep the sums of a damaged record from overflowing.
constexpr std::uint64_t step_most = sequence_most;
constexpr std::uint64_t total_high_most = std::uint64_t{1} << 42;

void write_chain(ByteWriter& writer, const Dot& chain) {
  writer.u64(chain.actor.value);
  writer.varint(chain.sequence);
}

Dot read_chain(ByteReader& reader) {
  return {.actor = ActorId{reader.u64()}, .sequence = reader.varint()};
}

std::optional<Tally> decode_tally(BytesView body) {
  ByteReader reader(body);
  Tally tally{.chain = read_chain(reader), .step = reader.varint()};
  const std::uint64_t low = reader.varint();
  const std::uint64_t high = reader.varint();
  const bool is_in_range = tally.step != 0 && tally.step <= step_most && high <= total_high_most;
  if (!reader.finished() || !is_in_range) return std::nullopt;
  const auto half = static_cast<Total>((UnsignedTotal{high} << 64 | low) >> 1);
  tally.total = (low & 1) == 0 ? half : -half - 1;
  return tally;
}

std::optional<std::vector<Dot>> decode_chains(BytesView body) {
  ByteReader reader(body);
  std::vector<Dot> chains;
  while (reader.ok() && reader.left() != 0) chains.push_back(read_chain(reader));
  if (!reader.ok() || !std::ranges::is_sorted(chains)) return std::nullopt;
  return chains;
}

bool is_sound(const Element& element) {
  const bool is_cell = element.slot.scope == Scope::key || element.slot.scope == Scope::map;
  switch (element.kind) {
    case ElementKind::text:
      return is_cell;
    case ElementKind::member:
      return element.slot.scope == Scope::set && element.body.empty();
    case ElementKind::expiry:
      return element.slot.scope == Scope::expiry && element.body.empty();
    case ElementKind::share:
    case ElementKind::cancel:
      return is_cell && decode_tally(element.body);
    case ElementKind::seal:
      return is_cell && decode_chains(element.body);
    default:
      return false;
  }
}

bool has_name(Scope scope) {
  return scope == Scope::set || scope == Scope::map;
}

}  // namespace

Element element_of(const Sibling& sibling) {
  ByteReader reader(sibling.value);
  const std::uint8_t head = reader.u8();
  Element element{.sibling = &sibling,
                  .slot = {.scope = static_cast<Scope>(head >> 4)},
                  .kind = static_cast<ElementKind>(head & 15)};
  if (has_name(element.slot.scope)) element.slot.name = reader.sized();
  element.body = reader.raw(reader.left());
  if (reader.ok() && is_sound(element)) return element;
  return {.sibling = &sibling, .slot = {.scope = Scope::unknown}};
}

Bytes encode_element(const Slot& slot, ElementKind kind, BytesView body) {
  Bytes out;
  ByteWriter writer(out);
  writer.u8(
      static_cast<std::uint8_t>(std::to_underlying(slot.scope) << 4 | std::to_underlying(kind)));
  if (has_name(slot.scope)) writer.sized(slot.name);
  writer.raw(body);
  return out;
}

Bytes encode_tally(const Tally& tally) {
  Bytes out;
  ByteWriter writer(out);
  write_chain(writer, tally.chain);
  writer.varint(tally.step);
  const UnsignedTotal zigzag = tally.total >= 0
                                   ? static_cast<UnsignedTotal>(tally.total) << 1
                                   : static_cast<UnsignedTotal>(-tally.total - 1) << 1 | 1;
  writer.varint(static_cast<std::uint64_t>(zigzag));
  writer.varint(static_cast<std::uint64_t>(zigzag >> 64));
  return out;
}

Tally tally_of(const Element& element) {
  return decode_tally(element.body).value_or(Tally{});
}

Bytes encode_chains(std::span<const Dot> chains) {
  Bytes out;
  ByteWriter writer(out);
  for (const Dot& chain : chains) write_chain(writer, chain);
  return out;
}

std::vector<Dot> chains_of(const Element& seal) {
  return decode_chains(seal.body).value_or(std::vector<Dot>());
}

}  // namespace coterie::merging
