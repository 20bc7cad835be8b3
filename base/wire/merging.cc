#include "base/wire/merging.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <string>
#include <utility>

#include "base/codec.h"
#include "base/wire/merging_limits.h"

namespace coterie::merging {
namespace {

/// The fields of an Operation that a verb uses.
struct Arguments {
  bool name = false;
  bool text = false;
  bool number = false;
  bool conditions = false;
};

constexpr Arguments arguments_of(Verb verb) {
  switch (verb) {
    case Verb::read:
    case Verb::add:
      return {.number = true};
    case Verb::set_text:
      return {.text = true};
    case Verb::add_member:
    case Verb::remove_member:
    case Verb::remove_field:
      return {.name = true};
    case Verb::set_field:
      return {.name = true, .text = true};
    case Verb::add_to_field:
      return {.name = true, .number = true};
    case Verb::expire_in:
    case Verb::expire_at:
      return {.number = true, .conditions = true};
    default:
      return {};
  }
}

constexpr std::uint8_t known_conditions = if_no_expiry | if_expiry | if_later | if_earlier;
/// In the first byte of an outcome, beside its failure.
constexpr std::uint8_t outcome_has_value = 0x80;

void write_signed(ByteWriter& writer, std::int64_t number) {
  writer.varint(static_cast<std::uint64_t>(number) << 1 ^ static_cast<std::uint64_t>(number >> 63));
}

std::int64_t read_signed(ByteReader& reader) {
  const std::uint64_t zigzag = reader.varint();
  return static_cast<std::int64_t>(zigzag >> 1 ^ (0 - (zigzag & 1)));
}

std::unexpected<Error> malformed_value(ValueType type) {
  return fail(ErrorCode::corrupt, "the encoded " + std::string(name_of(type)) + " is malformed");
}

}  // namespace

std::string_view name_of(ValueType type) {
  constexpr std::array<std::string_view, 4> names = {"text", "counter", "set", "map"};
  return names[std::to_underlying(type)];
}

Bytes encode(const Change& change) {
  Bytes out;
  ByteWriter writer(out);
  writer.u8(change.only_seen ? 1 : 0);
  for (const Operation& operation : change.operations) {
    const Arguments has = arguments_of(operation.verb);
    writer.u8(std::to_underlying(operation.verb));
    if (has.name) writer.sized(operation.name);
    if (has.text) writer.sized(operation.text);
    if (has.number) write_signed(writer, operation.number);
    if (has.conditions) writer.u8(operation.conditions);
  }
  return out;
}

Result<Change> decode_change(BytesView bytes) {
  ByteReader reader(bytes);
  const std::uint8_t flags = reader.u8();
  Change change{.only_seen = flags == 1};
  bool is_known = flags <= 1;
  while (is_known && reader.ok() && reader.left() != 0) {
    if (change.operations.size() == limits::merging_operations) {
      return fail(ErrorCode::too_large, "a change may have at most " +
                                            std::to_string(limits::merging_operations) +
                                            " operations");
    }
    Operation& operation = change.operations.emplace_back();
    operation.verb = static_cast<Verb>(reader.u8());
    const Arguments has = arguments_of(operation.verb);
    if (has.name) operation.name = reader.sized();
    if (has.text) operation.text = reader.sized();
    if (has.number) operation.number = read_signed(reader);
    if (has.conditions) operation.conditions = reader.u8();
    is_known = Verb::read <= operation.verb && operation.verb <= Verb::step &&
               (operation.conditions & ~known_conditions) == 0;
  }
  if (is_known && reader.finished()) return change;
  return fail(ErrorCode::invalid_argument,
              "the change is malformed, or has an operation that this build does not know");
}

bool is_repeatable(const Change& change) {
  // A second attempt would read what the first one has left, so "read and remove" loses the value.
  const auto writes = [](const Operation& operation) {
    return operation.verb != Verb::read && operation.verb != Verb::step;
  };
  const auto first_read = std::ranges::find(change.operations, Verb::read, &Operation::verb);
  if (std::any_of(first_read, change.operations.end(), writes)) return false;
  return std::ranges::none_of(change.operations, [](const Operation& operation) {
    return operation.verb == Verb::add || operation.verb == Verb::add_member ||
           operation.verb == Verb::set_field || operation.verb == Verb::add_to_field ||
           operation.conditions != 0;
  });
}

void append(Bytes& outcomes, const Outcome& outcome) {
  ByteWriter writer(outcomes);
  const std::uint8_t failure = std::to_underlying(outcome.failure);
  writer.u8(outcome.value ? static_cast<std::uint8_t>(failure | outcome_has_value) : failure);
  write_signed(writer, outcome.number);
  if (!outcome.value) return;
  writer.u8(std::to_underlying(outcome.value->type));
  writer.varint(outcome.value->expires_ms);
  writer.sized(outcome.value->value);
}

Result<std::vector<Outcome>> decode_outcomes(BytesView bytes) {
  ByteReader reader(bytes);
  std::vector<Outcome> outcomes;
  bool is_known = true;
  while (is_known && reader.ok() && reader.left() != 0) {
    const std::uint8_t head = reader.u8();
    Outcome& outcome = outcomes.emplace_back();
    outcome.failure = static_cast<Failure>(head & ~outcome_has_value);
    outcome.number = read_signed(reader);
    is_known = outcome.failure <= Failure::skipped && outcomes.size() <= limits::merging_operations;
    if ((head & outcome_has_value) == 0) continue;
    wire::SiblingView& value = outcome.value.emplace();
    value.type = static_cast<ValueType>(reader.u8());
    value.expires_ms = reader.varint();
    value.value = reader.sized();
    is_known = is_known && value.type <= ValueType::map;
  }
  if (is_known && reader.finished()) return outcomes;
  return fail(ErrorCode::corrupt, "the outcomes of the change are malformed");
}

std::optional<std::int64_t> whole_number(BytesView text) {
  std::int64_t number = 0;
  const auto parsed = std::from_chars(text.data(), text.data() + text.size(), number);
  if (parsed.ec != std::errc() || std::to_string(number) != text) return std::nullopt;
  return number;
}

void append_member(Bytes& set, BytesView member) {
  ByteWriter(set).sized(member);
}

void append_field(Bytes& map, const Field& field) {
  ByteWriter writer(map);
  writer.sized(field.name);
  writer.u8(field.is_counter ? 1 : 0);
  writer.sized(field.value);
}

Result<std::vector<BytesView>> decode_set(BytesView bytes) {
  ByteReader reader(bytes);
  std::vector<BytesView> members;
  while (reader.left() != 0) {
    const BytesView member = reader.sized();
    if (!reader.ok() || (!members.empty() && member <= members.back())) {
      return malformed_value(ValueType::set);
    }
    members.push_back(member);
  }
  return members;
}

Result<std::vector<Field>> decode_map(BytesView bytes) {
  ByteReader reader(bytes);
  std::vector<Field> fields;
  while (reader.left() != 0) {
    const BytesView name = reader.sized();
    const std::uint8_t kind = reader.u8();
    const BytesView value = reader.sized();
    const bool is_sound = reader.ok() && (kind == 0 || (kind == 1 && whole_number(value)));
    if (!is_sound || (!fields.empty() && name <= fields.back().name)) {
      return malformed_value(ValueType::map);
    }
    fields.push_back({.name = name, .value = value, .is_counter = kind == 1});
  }
  return fields;
}

Result<std::vector<Operation>> operations_for(ValueType type, BytesView value) {
  std::vector<Operation> out;
  if (type == ValueType::text) {
    out.push_back({.verb = Verb::set_text, .text = value});
  } else if (type == ValueType::counter) {
    const auto count = whole_number(value);
    if (!count) return malformed_value(type);
    out.push_back({.verb = Verb::add, .number = *count});
  } else if (type == ValueType::set) {
    const auto members = decode_set(value);
    if (!members) return std::unexpected(members.error());
    for (const BytesView name : *members) out.push_back({.verb = Verb::add_member, .name = name});
  } else {
    const auto fields = decode_map(value);
    if (!fields) return std::unexpected(fields.error());
    for (const auto& [name, text, is_counter] : *fields) {
      out.push_back(
          is_counter
              ? Operation{.verb = Verb::add_to_field, .name = name, .number = *whole_number(text)}
              : Operation{.verb = Verb::set_field, .name = name, .text = text});
    }
  }
  return out;
}

}  // namespace coterie::merging
