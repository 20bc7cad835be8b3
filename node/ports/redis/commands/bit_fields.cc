#include "node/ports/redis/commands/bit_fields.h"

#include <algorithm>
#include <vector>

#include "node/ports/redis/commands/arguments.h"
#include "node/ports/redis/formats/numbers.h"

namespace coterie::redis {
namespace {

enum class BitOverflow : std::uint8_t { wrap, saturate, refuse };
enum class BitAction : std::uint8_t { get, set, add };

/// Bit 0 is the highest bit of the first byte. Bits beyond the end are 0.
bool bit_at(BytesView text, std::size_t offset) {
  return offset / 8 < text.size() && (text[offset / 8] & (0x80 >> offset % 8)) != 0;
}

/// One BITFIELD operation on an integer that is stored inside a Redis string.
struct BitField {
  BitAction action = BitAction::get;
  BitOverflow overflow = BitOverflow::wrap;
  bool is_signed = false;
  std::size_t width = 1;
  std::size_t offset = 0;
  std::int64_t operand = 0;

  /// Truncates `bits` to `width` bits, and sign-extends the result if the field is signed.
  [[nodiscard]] std::int64_t wrap(std::uint64_t bits) const {
    const std::size_t unused = 64 - width;
    bits <<= unused;
    return is_signed ? static_cast<std::int64_t>(bits) >> unused
                     : static_cast<std::int64_t>(bits >> unused);
  }

  /// Returns the bytes in which the field lies. `text` is a StoredString or a StringEdit.
  [[nodiscard]] Bytes bytes_in(const auto& text) const {
    return text.read(offset / 8, (offset % 8 + width + 7) / 8);
  }

  // The next two functions take the result of bytes_in().
  [[nodiscard]] std::int64_t load(BytesView bytes) const {
    std::uint64_t bits = 0;
    for (std::size_t i = 0; i < width; ++i) {
      bits = bits << 1 | (bit_at(bytes, offset % 8 + i) ? 1U : 0U);
    }
    return wrap(bits);
  }

  void store(Bytes& bytes, std::int64_t value) const {
    for (std::size_t at = offset % 8 + width; at-- > offset % 8; value >>= 1) {
      if (bit_at(bytes, at) == ((value & 1) != 0)) continue;
      bytes[at / 8] = static_cast<char>(bytes[at / 8] ^ (0x80 >> at % 8));
    }
  }

  /// Returns the field's value after this operation, or nullopt if it overflows in OVERFLOW FAIL
  /// mode.
  [[nodiscard]] std::optional<std::int64_t> changed(std::int64_t old) const {
    std::int64_t value = operand;
    const bool is_lost = action == BitAction::add && __builtin_add_overflow(old, operand, &value);
    const std::int64_t wrapped = wrap(static_cast<std::uint64_t>(value));
    if ((!is_lost && wrapped == value) || overflow == BitOverflow::wrap) return wrapped;
    if (overflow == BitOverflow::refuse) return std::nullopt;
    const auto most = static_cast<std::int64_t>((1ULL << (is_signed ? width - 1 : width)) - 1);
    // In an unsigned field, SET treats a negative operand as a large positive one.
    if (operand > 0 || (action == BitAction::set && !is_signed)) return most;
    return is_signed ? -most - 1 : 0;
  }
};

std::size_t read_bit_offset(Invocation& call, BytesView word, std::size_t unit = 1) {
  constexpr std::size_t last = 0xffff'ffff;
  const std::int64_t count = read_integer(word).value_or(-1);
  if (count >= 0 && magnitude(count) <= last / unit) return magnitude(count) * unit;
  call.fail("ERR bit offset is not an integer or out of range");
  return 0;
}

/// Parses the field's type, such as "i8", from the argument at `index`, and its offset from the
/// next argument.
void read_bit_place(Invocation& call, std::size_t index, BitField& field) {
  const BytesView type = call.words[index];
  field.is_signed = type.starts_with('i');
  const std::int64_t width =
      field.is_signed || type.starts_with('u') ? read_integer(type.substr(1)).value_or(0) : 0;
  if (width < 1 || width > (field.is_signed ? 64 : 63)) {
    return call.fail(
        "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but "
        "i64 is.");
  }
  field.width = magnitude(width);
  const BytesView offset = call.words[index + 1];
  field.offset = offset.starts_with('#') ? read_bit_offset(call, offset.substr(1), field.width)
                                         : read_bit_offset(call, offset);
}

BitOverflow read_bit_overflow(Invocation& call, std::size_t index) {
  if (call.is(index, "sat")) return BitOverflow::saturate;
  if (call.is(index, "fail")) return BitOverflow::refuse;
  if (!call.is(index, "wrap")) call.fail("ERR Invalid OVERFLOW type specified");
  return BitOverflow::wrap;
}

/// Executes the BITFIELD operations in `fields`, and writes each result to the reply.
void apply_bit_fields(Invocation& call, const std::vector<BitField>& fields, bool as_array) {
  std::size_t written_bytes = 0;
  for (const BitField& field : fields) {
    if (field.action == BitAction::get) continue;
    written_bytes = std::max(written_bytes, (field.offset + field.width + 7) / 8);
  }
  if (written_bytes != 0 && call.is(0, "bitfield_ro")) {
    call.fail("ERR BITFIELD_RO only supports the GET subcommand");
  }
  const Value old = call.string(call.words[1]).value_or(Value{});
  if (written_bytes > call.data.longest_string()) call.fail(string_too_long);
  if (call.has_failed) return;
  if (as_array) call.reply.array(fields.size());
  if (written_bytes == 0) {
    for (const BitField& field : fields) call.reply.integer(field.load(field.bytes_in(old.text)));
    return;
  }
  StringEdit text = call.data.edit_string(call.words[1], old.text, written_bytes);
  bool is_changed = text.size() != old.text.size();
  for (const BitField& field : fields) {
    Bytes bytes = field.bytes_in(text);
    const std::int64_t before = field.load(bytes);
    const auto after = field.action == BitAction::get ? before : field.changed(before);
    if (after && *after != before) {
      field.store(bytes, *after);
      text.write(field.offset / 8, bytes);
      is_changed = true;
    }
    after ? call.reply.integer(field.action == BitAction::add ? *after : before)
          : call.reply.null();
  }
  if (!is_changed) return;
  text.store(old.expires_ms);
  call.notify(EventClass::string, "setbit", call.words[1]);
}

}  // namespace

void getbit(Invocation& call) {
  apply_bit_fields(call, {{.offset = read_bit_offset(call, call.words[2])}}, false);
}

void setbit(Invocation& call) {
  const std::size_t offset = read_bit_offset(call, call.words[2]);
  const std::int64_t bit = read_integer(call.words[3]).value_or(-1);
  if (bit != 0 && bit != 1) return call.fail("ERR bit is not an integer or out of range");
  apply_bit_fields(call, {{.action = BitAction::set, .offset = offset, .operand = bit}}, false);
}

void bitfield(Invocation& call) {
  std::vector<BitField> fields;
  BitOverflow overflow = BitOverflow::wrap;
  for (std::size_t i = 2; i < call.words.size(); ++i) {
    if (call.has_value(i, "overflow")) {
      overflow = read_bit_overflow(call, ++i);
      continue;
    }
    BitField field{.overflow = overflow};
    if (call.is(i, "set")) field.action = BitAction::set;
    if (call.is(i, "incrby")) field.action = BitAction::add;
    const bool writes = field.action != BitAction::get;
    const std::size_t last = i + (writes ? 3 : 2);
    if (last >= call.words.size() || !(writes || call.is(i, "get"))) return call.fail(syntax_error);
    read_bit_place(call, i + 1, field);
    if (writes) field.operand = call.integer(last);
    fields.push_back(field);
    i = last;
  }
  apply_bit_fields(call, fields, true);
}

}  // namespace coterie::redis
