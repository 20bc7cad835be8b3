#include <algorithm>
#include <array>
#include <bit>
#include <functional>
#include <string>

#include "base/redis_limits.h"
#include "node/redis/commands/arguments.h"
#include "node/redis/commands/bit_fields.h"
#include "node/redis/commands/command.h"

namespace coterie::redis {
namespace {
namespace on_bits {

/// Parses the optional last argument, BYTE (the default) or BIT. Returns the size of that unit in
/// bits.
std::size_t read_unit(Invocation& call, std::size_t index) {
  if (call.is(index, "bit")) return 1;
  if (index < call.words.size() && !call.is(index, "byte")) call.fail(syntax_error);
  return 8;
}

Slice bits_of(BytesView text, std::int64_t start, std::int64_t stop, std::size_t unit) {
  const Slice units = string_slice_of(start, stop, text.size() * 8 / unit);
  return {.first = units.first * unit, .count = units.count * unit};
}

void bitcount(Invocation& call) {
  const auto present = call.string(call.words[1]);
  if (call.has_failed) return;
  if (!present) return call.reply.integer(0);
  const std::size_t words = call.words.size();
  if (words == 3 || words > 5) return call.fail(syntax_error);
  const std::int64_t start = words > 2 ? call.integer(2) : 0;
  const std::int64_t stop = words > 2 ? call.integer(3) : -1;
  const BytesView text = present->text;
  const Slice bits =
      start < 0 && start > stop ? Slice{} : bits_of(text, start, stop, read_unit(call, 4));
  if (call.has_failed) return;
  std::int64_t ones = 0;
  for (std::size_t at = bits.first; at < bits.end();) {
    if (at % 8 == 0 && at + 8 <= bits.end()) {
      ones += std::popcount(static_cast<unsigned char>(text[at / 8]));
      at += 8;
    } else {
      ones += bit_at(text, at++) ? 1 : 0;
    }
  }
  call.reply.integer(ones);
}

void bitpos(Invocation& call) {
  const std::int64_t bit = call.integer(2);
  if (bit != 0 && bit != 1) call.fail("ERR The bit argument must be 1 or 0.");
  const auto present = call.string(call.words[1]);
  if (call.has_failed) return;
  if (!present) return call.reply.integer(bit == 1 ? -1 : 0);
  const std::size_t words = call.words.size();
  if (words > 6) return call.fail(syntax_error);
  const std::int64_t start = words > 3 ? call.integer(3) : 0;
  const std::size_t unit = read_unit(call, 5);
  const bool has_stop = words > 4;
  const Slice bits = bits_of(present->text, start, has_stop ? call.integer(4) : -1, unit);
  if (call.has_failed) return;
  const char skipped = bit == 1 ? '\0' : '\xff';
  for (std::size_t at = bits.first; at < bits.end();) {
    if (bit_at(present->text, at) == (bit == 1)) return call.reply.count(at);
    at += present->text[at / 8] == skipped ? 8 - at % 8 : 1;
  }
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
  std::vector<BytesView> sources;
  std::size_t bytes = 0;
  for (const BytesView key : call.words.subspan(3)) {
    bytes += sources.emplace_back(call.string(key).value_or(Value{}).text).size();
  }
  if (bytes > limits::redis_combined_bytes) {
    call.fail("ERR the sources of BITOP may have " + std::to_string(limits::redis_combined_bytes) +
              " bytes together");
  }
  if (call.has_failed) return;
  const auto [shortest, longest] = std::ranges::minmax(sources, {}, &BytesView::size);
  // Choose the value into which the inputs are combined. OR and XOR start with zeros. NOT starts
  // with ones, and XORs its input into them. AND starts with ones as far as the shortest input
  // reaches, and with zeros after that.
  Bytes result(is_and || is_not ? shortest.size() : 0, '\xff');
  result.resize(longest.size());
  for (const BytesView source : sources) {
    if (is_and) {
      std::ranges::transform(source, result, result.begin(), std::bit_and<char>());
    } else if (is_or) {
      std::ranges::transform(source, result, result.begin(), std::bit_or<char>());
    } else {
      std::ranges::transform(source, result, result.begin(), std::bit_xor<char>());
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
