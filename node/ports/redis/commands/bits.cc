#include <algorithm>
#include <array>
#include <bit>
#include <cstring>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/limits/redis_limits.h"
#include "node/ports/redis/commands/arguments.h"
#include "node/ports/redis/commands/command.h"
#include "node/ports/redis/formats/numbers.h"

namespace coterie::redis {
namespace {
// GETBIT, SETBIT and BITFIELD read and write integers at bit offsets.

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

void getbit(Invocation& call) {
  apply_bit_fields(call, {{.offset = read_bit_offset(call, call.words[2])}}, false);
}

void setbit(Invocation& call) {
  const std::size_t offset = read_bit_offset(call, call.words[2]);
  const std::int64_t bit = read_integer(call.words[3]).value_or(-1);
  if (bit != 0 && bit != 1) return call.fail("ERR bit is not an integer or out of range");
  apply_bit_fields(call, {{.action = BitAction::set, .offset = offset, .operand = bit}}, false);
}

/// Executes BITFIELD and BITFIELD_RO.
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

namespace on_bits {

/// Parses the optional last argument, BYTE (the default) or BIT. Returns the size of that unit in
/// bits.
std::size_t read_unit(Invocation& call, std::size_t index) {
  if (call.is(index, "bit")) return 1;
  if (index < call.words.size() && !call.is(index, "byte")) call.fail(syntax_error);
  return 8;
}

Slice bits_of(const StoredString& text, std::int64_t start, std::int64_t stop, std::size_t unit) {
  const Slice units = string_slice_of(start, stop, text.size() * 8 / unit);
  return {.first = units.first * unit, .count = units.count * unit};
}

constexpr std::size_t word_bytes = sizeof(std::uint64_t);

std::uint64_t word_at(BytesView bytes, std::size_t offset) {
  std::uint64_t word = 0;
  std::memcpy(&word, &bytes[offset], word_bytes);
  return word;
}

/// Returns the stored pieces of the bytes in which these bits lie.
StoredString::Pieces pieces_of(const StoredString& text, Slice bits) {
  return text.pieces(bits.first / 8, bits.count == 0 ? 0 : (bits.first % 8 + bits.count + 7) / 8);
}

/// Returns a mask for the byte at `offset`, with ones for those of `bits`. It must have some.
unsigned mask_of(Slice bits, std::size_t offset) {
  const std::size_t before = bits.first - std::min(bits.first, 8 * offset);
  const std::size_t through = std::min<std::size_t>(bits.end() - 8 * offset, 8);
  return (0xffU >> before) & ~(0xffU >> through);
}

std::int64_t count_ones(const StoredString::Piece& piece, Slice bits) {
  std::int64_t ones = 0;
  for (std::size_t at = 0; at < piece.bytes.size();) {
    // Only the first and the last byte can have bits outside the range.
    if (at > 0 && at + word_bytes < piece.bytes.size()) {
      ones += std::popcount(word_at(piece.bytes, at));
      at += word_bytes;
    } else {
      const auto byte = static_cast<unsigned char>(piece.bytes[at]);
      ones += std::popcount(byte & mask_of(bits, piece.offset + at++));
    }
  }
  return ones;
}

/// Returns the position of the first of `bits` that lies in `piece` and has the value `bit`.
std::optional<std::size_t> find_bit(const StoredString::Piece& piece, Slice bits, bool bit) {
  const std::uint64_t other = bit ? 0 : UINT64_MAX;
  for (std::size_t at = 0; at < piece.bytes.size(); ++at) {
    while (at + word_bytes < piece.bytes.size() && word_at(piece.bytes, at) == other) {
      at += word_bytes;
    }
    const auto byte = static_cast<unsigned char>(piece.bytes[at]);
    const auto found = static_cast<std::uint8_t>((byte ^ other) & mask_of(bits, piece.offset + at));
    if (found != 0)
      return 8 * (piece.offset + at) + static_cast<std::size_t>(std::countl_zero(found));
  }
  return std::nullopt;
}

std::optional<std::size_t> find_bit(const StoredString& text, Slice bits, bool bit) {
  std::size_t next = bits.first;  // the first bit that was not looked at
  for (auto pieces = pieces_of(text, bits); const auto piece = pieces.next();) {
    if (!bit && 8 * piece->offset > next) break;
    if (const auto found = find_bit(*piece, bits, bit)) return found;
    next = 8 * (piece->offset + piece->bytes.size());
  }
  // The bits between the pieces are 0.
  return !bit && next < bits.end() ? std::optional(next) : std::nullopt;
}

/// Combines `source` into the beginning of `result`, which is at least as long.
void combine_into(Bytes& result, BytesView source, auto operation) {
  std::size_t at = 0;
  for (; at + word_bytes <= source.size(); at += word_bytes) {
    const std::uint64_t word = operation(word_at(result, at), word_at(source, at));
    std::memcpy(&result[at], &word, word_bytes);
  }
  for (; at < source.size(); ++at)
    result[at] = static_cast<char>(operation(result[at], source[at]));
}

/// Returns the strings that BITOP combines.
std::vector<BytesView> read_sources(Invocation& call) {
  std::vector<StoredString> texts;
  std::size_t bytes = 0;
  for (const BytesView key : call.words.subspan(3)) {
    bytes += texts.emplace_back(call.string(key).value_or(Value{}).text).size();
  }
  std::size_t head_bytes = 0;
  for (const StoredString& text : texts) head_bytes += text.in_head().value_or("").size();
  const std::size_t most = head_bytes > limits::redis_combined_bytes
                               ? limits::redis_combined_bytes
                               : limits::redis_assembled_bytes;
  if (bytes > most) {
    call.fail("ERR the sources of BITOP may have " + std::to_string(most) + " bytes together");
  }
  std::vector<BytesView> sources;
  sources.reserve(texts.size());
  for (const StoredString& text : texts) sources.push_back(call.read(text));
  return sources;
}

void bitcount(Invocation& call) {
  const std::size_t words = call.words.size();
  if (words > 5) return call.fail(syntax_error);
  const std::int64_t start = words > 2 ? call.integer(2) : 0;
  const std::int64_t stop = words > 3 ? call.integer(3) : -1;
  const std::size_t unit = read_unit(call, 4);
  const auto present = call.string(call.words[1]);
  if (call.has_failed) return;
  if (!present) return call.reply.integer(0);
  const StoredString& text = present->text;
  const Slice bits = start < 0 && start > stop ? Slice{} : bits_of(text, start, stop, unit);
  std::int64_t ones = 0;
  auto pieces = pieces_of(text, bits);
  pieces.want_all();
  while (const auto piece = pieces.next()) ones += count_ones(*piece, bits);
  call.reply.integer(ones);
}

void bitpos(Invocation& call) {
  const std::int64_t bit = call.integer(2);
  if (bit != 0 && bit != 1) call.fail("ERR The bit argument must be 1 or 0.");
  const std::size_t words = call.words.size();
  if (words > 6) return call.fail(syntax_error);
  const std::int64_t start = words > 3 ? call.integer(3) : 0;
  const std::size_t unit = read_unit(call, 5);
  const bool has_stop = words > 4;
  const std::int64_t stop = has_stop ? call.integer(4) : -1;
  const auto present = call.string(call.words[1]);
  if (call.has_failed) return;
  if (!present) return call.reply.integer(bit == 1 ? -1 : 0);
  const Slice bits = bits_of(present->text, start, stop, unit);
  if (const auto found = find_bit(present->text, bits, bit == 1)) return call.reply.count(*found);
  // If the command gives no end position, treat the string as padded with zero bits on the right.
  bit == 0 && !has_stop && bits.count != 0 ? call.reply.count(bits.end()) : call.reply.integer(-1);
}

void bitop(Invocation& call) {
  const bool is_not = call.is(1, "not");
  const bool is_and = call.is(1, "and");
  const bool is_or = call.is(1, "or");
  if (!is_not && !is_and && !is_or && !call.is(1, "xor")) return call.fail(syntax_error);
  if (is_not && call.words.size() != 4) {
    return call.fail("ERR BITOP NOT must be called with a single source key.");
  }
  const std::vector<BytesView> sources = read_sources(call);
  if (call.has_failed) return;
  const auto [shortest, longest] = std::ranges::minmax(sources, {}, &BytesView::size);
  // Choose the value into which the inputs are combined. OR and XOR start with zeros. NOT starts
  // with ones, and XORs its input into them. AND starts with ones as far as the shortest input
  // reaches, and with zeros after that.
  Bytes result(is_and || is_not ? shortest.size() : 0, '\xff');
  result.resize(longest.size());
  for (const BytesView source : sources) {
    if (is_and) {
      combine_into(result, source, std::bit_and());
    } else if (is_or) {
      combine_into(result, source, std::bit_or());
    } else {
      combine_into(result, source, std::bit_xor());
    }
  }
  const bool is_deleted = result.empty() && call.data.remove(call.words[2]);
  if (!result.empty()) call.data.put_string(call.words[2], result, 0);
  call.notify_result(EventClass::string, "set", call.words[2], is_deleted);
  call.reply.count(result.size());
}

constexpr std::array commands = {
    data_row("getbit", 3, readonly | fast, getbit, "Returns one bit of a string."),
    data_row("setbit", 4, write, setbit, "Changes one bit of a string."),
    data_row("bitcount", -2, readonly, bitcount, "Counts the bits that are 1."),
    data_row("bitpos", -3, readonly, bitpos, "Finds the first bit with a given value."),
    data_row("bitop", -4, write, bitop, "Stores the AND, OR, XOR or NOT of strings.",
             {.first = 2, .last = -1}),
    data_row("bitfield", -2, write, bitfield, "Reads and changes integers at bit offsets."),
    data_row("bitfield_ro", -2, readonly | fast, bitfield, "Reads integers at bit offsets."),
};

}  // namespace on_bits
}  // namespace

Group bit_commands() {
  return {.name = "bitmap", .commands = on_bits::commands};
}

}  // namespace coterie::redis
