#include <algorithm>
#include <array>
#include <string>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "base/limits/redis_limits.h"
#include "base/text/text.h"
#include "node/ports/redis/commands/arguments.h"
#include "node/ports/redis/commands/command.h"
#include "node/ports/redis/formats/numbers.h"

namespace coterie::redis {
namespace {
/// A part of the common subsequence that is contiguous in both strings.
struct CommonRun {
  std::size_t left = 0;   // where this CommonRun starts in the first string
  std::size_t right = 0;  // where this CommonRun starts in the second string
  std::size_t length = 0;
};

/// Returns the contiguous parts of the longest common subsequence, from the last to the first.
std::vector<CommonRun> common_runs(BytesView left, BytesView right) {
  // `cells` holds a subsequence length for each pair of positions in the two strings. A length is
  // at most the square root of the number of cells, so it fits into 16 bits.
  static_assert(limits::redis_lcs_cells < 1ULL << 32);
  std::vector<std::uint16_t> cells((left.size() + 1) * (right.size() + 1));
  const auto best = [&](std::size_t i, std::size_t j) -> std::uint16_t& {
    return cells[i * (right.size() + 1) + j];
  };
  for (std::size_t i = 0; i < left.size(); ++i) {
    for (std::size_t j = 0; j < right.size(); ++j) {
      best(i + 1, j + 1) = left[i] == right[j] ? static_cast<std::uint16_t>(best(i, j) + 1)
                                               : std::max(best(i, j + 1), best(i + 1, j));
    }
  }
  std::vector<CommonRun> runs;
  for (std::size_t i = left.size(), j = right.size(); i > 0 && j > 0;) {
    if (left[i - 1] != right[j - 1]) {
      best(i - 1, j) > best(i, j - 1) ? --i : --j;
      continue;
    }
    if (runs.empty() || runs.back().left != i || runs.back().right != j) runs.emplace_back();
    runs.back() = {.left = --i, .right = --j, .length = runs.back().length + 1};
  }
  return runs;
}

void answer_runs(Reply& reply, const std::vector<CommonRun>& runs, bool with_lengths) {
  reply.array(runs.size());
  for (const CommonRun& each : runs) {
    reply.array(with_lengths ? 3 : 2);
    for (const std::size_t offset : {each.left, each.right}) {
      reply.array(2);
      reply.count(offset);
      reply.count(offset + each.length - 1);
    }
    if (with_lengths) reply.count(each.length);
  }
}

/// Executes the Redis command LCS.
void longest_common_subsequence(Invocation& call) {
  const Value left = call.data.find(call.words[1]).value_or(Value{.type = Type::string});
  const Value right = call.data.find(call.words[2]).value_or(Value{.type = Type::string});
  if (left.type != Type::string || right.type != Type::string) {
    return call.fail("ERR The specified keys must contain string values");
  }
  bool len = false, idx = false, with_lengths = false;
  std::int64_t shortest = 0;
  for (std::size_t i = 3; i < call.words.size(); ++i) {
    if (call.is(i, "len")) {
      len = true;
    } else if (call.is(i, "idx")) {
      idx = true;
    } else if (call.is(i, "withmatchlen")) {
      with_lengths = true;
    } else if (call.has_value(i, "minmatchlen")) {
      shortest = call.integer(++i);
    } else {
      call.fail(syntax_error);
    }
  }
  if (len && idx) call.fail("ERR If you want both the length and indexes, please just use IDX.");
  const std::size_t cells = left.text.size() * right.text.size();
  if (cells > limits::redis_lcs_cells) call.fail("ERR String too long for LCS");
  // Nothing is common with an empty string, however long the other one is.
  const BytesView one = cells == 0 ? BytesView() : call.read(left.text);
  const BytesView other = cells == 0 ? BytesView() : call.read(right.text);
  if (call.has_failed) return;
  std::vector<CommonRun> runs = common_runs(one, other);
  Bytes common;
  for (const CommonRun& each : runs) common.insert(0, one.substr(each.left, each.length));
  if (!idx) return len ? call.reply.count(common.size()) : call.reply.bulk(common);
  std::erase_if(runs, [&](const CommonRun& each) { return std::cmp_less(each.length, shortest); });
  call.reply.map(2);
  call.reply.bulk("matches");
  answer_runs(call.reply, runs, with_lengths);
  call.reply.bulk("len");
  call.reply.count(common.size());
}

namespace on_strings {

std::optional<BytesView> text_of(Invocation& call, const std::optional<Value>& present) {
  return present ? std::optional(call.read(present->text)) : std::nullopt;
}

/// Returns the text's XXH3-64 in hexadecimal digits.
Bytes digest_of(BytesView text) {
  Bytes hash;
  ByteWriter(hash).u64_sorted(hash64(text));
  return hex_of(hash);
}

bool meets(Invocation& call, const std::optional<Value>& present, const TextCondition& condition) {
  if (!present) return !condition.wants_equal;
  if (!condition.compares_digest) {
    const bool is_equal = present->text.size() == condition.operand.size() &&
                          call.read(present->text) == condition.operand;
    return is_equal == condition.wants_equal;
  }
  if (condition.operand.size() != 16) call.fail("ERR must be exactly 16 hexadecimal characters");
  return is_word(condition.operand, digest_of(call.read(present->text))) == condition.wants_equal;
}

void set_with(Invocation& call, BytesView text, const SetOptions& options) {
  const BytesView key = call.words[1];
  auto expires_ms = static_cast<std::uint64_t>(expiry_of(call, options));
  const auto present = options.get || options.condition ? call.string(key) : call.data.find(key);
  const bool is_refused = options.condition ? !meets(call, present, *options.condition)
                                            : (present ? options.nx : options.xx);
  const auto old = options.get ? text_of(call, present) : std::nullopt;
  if (call.has_failed) return;
  if (options.get) {
    call.reply.bulk_or_null(old);
  } else {
    is_refused ? call.reply.null() : call.reply.ok();
  }
  if (is_refused) return;
  if (options.keepttl && present) expires_ms = present->expires_ms;
  const bool has_expired = expires_ms != 0 && expires_ms <= call.data.now_ms();
  if (has_expired) {
    call.data.remove(key);
  } else {
    call.data.put_string(key, text, expires_ms);
  }
  call.notify(EventClass::string, "set", key);
  if (options.form) call.notify(EventClass::generic, "expire", key);
  if (has_expired) call.notify(EventClass::expired, "expired", key);
}

void set(Invocation& call) {
  const SetOptions options = read_set_options(call, 3);
  if (options.persist) call.fail(syntax_error);
  set_with(call, call.words[2], options);
}

template <TimeForm form>
void setex(Invocation& call) {
  set_with(call, call.words[3], {.form = form, .time_index = 2});
}

void getset(Invocation& call) {
  set_with(call, call.words[2], {.get = true});
}

void get(Invocation& call) {
  const auto text = text_of(call, call.string(call.words[1]));
  if (!call.has_failed) call.reply.bulk_or_null(text);
}

void getdel(Invocation& call) {
  get(call);
  if (call.has_failed || !call.data.remove(call.words[1])) return;
  call.notify(EventClass::generic, "del", call.words[1]);
}

void delete_if(Invocation& call, bool is_wanted) {
  if (call.has_failed) return;
  const bool is_removed = is_wanted && call.data.remove(call.words[1]);
  if (is_removed) call.notify(EventClass::generic, "del", call.words[1]);
  call.reply.integer(is_removed ? 1 : 0);
}

void delifeq(Invocation& call) {
  delete_if(call, meets(call, call.string(call.words[1]), {.operand = call.words[2]}));
}

void delex(Invocation& call) {
  if (call.words.size() == 2) return delete_if(call, true);
  if (call.words.size() != 4) return call.fail_by_name("wrong number of arguments for");
  const auto present = call.data.find(call.words[1]);
  if (!present) return call.reply.integer(0);
  if (present->type != Type::string) {
    return call.fail("ERR Key should be of string type if conditions are specified");
  }
  const auto condition = read_text_condition(call, 2);
  if (!condition) return call.fail("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE");
  delete_if(call, meets(call, present, *condition));
}

void digest(Invocation& call) {
  const auto text = text_of(call, call.string(call.words[1]));
  if (!call.has_failed) text ? call.reply.bulk(digest_of(*text)) : call.reply.null();
}

void getex(Invocation& call) {
  const SetOptions options = read_set_options(call, 2);
  if (options.nx || options.xx || options.get || options.keepttl) call.fail(syntax_error);
  const auto present = call.string(call.words[1]);
  const std::int64_t expires_ms = present ? expiry_of(call, options) : 0;
  const auto text = text_of(call, present);
  if (call.has_failed) return;
  call.reply.bulk_or_null(text);
  if (!present) return;
  if (options.form) change_expiry(call, expires_ms);
  if (!options.persist || present->expires_ms == 0) return;
  call.data.set_expiry(call.words[1], 0);
  call.notify(EventClass::generic, "persist", call.words[1]);
}

void mget(Invocation& call) {
  std::vector<std::optional<BytesView>> values;
  std::size_t head_bytes = 0;  // Invocation::read() limits the other strings
  for (const BytesView key : call.words.subspan(1)) {
    const auto present = call.data.find(key);
    const bool is_string = present && present->type == Type::string;
    values.push_back(is_string ? text_of(call, present) : std::nullopt);
    if (is_string) head_bytes += present->text.in_head().value_or("").size();
  }
  check_answer_size(call, head_bytes);
  if (call.has_failed) return;
  call.reply.array(values.size());
  for (const auto& value : values) call.reply.bulk_or_null(value);
}

void put_pairs(Invocation& call) {
  for (std::size_t i = 1; i + 1 < call.words.size(); i += 2) {
    call.data.put_string(call.words[i], call.words[i + 1], 0);
    call.notify(EventClass::string, "set", call.words[i]);
  }
}

void mset(Invocation& call) {
  put_pairs(call);
  call.reply.ok();
}

void msetnx(Invocation& call) {
  for (std::size_t i = 1; i < call.words.size(); i += 2) {
    if (call.data.find(call.words[i])) return call.reply.integer(0);
  }
  put_pairs(call);
  call.reply.integer(1);
}

void add(Invocation& call, std::int64_t step) {
  const Value old = call.string(call.words[1]).value_or(Value{.text = StoredString("0")});
  const auto number = read_integer(old.text.in_head().value_or(""));
  if (!number) return call.fail(not_an_integer);
  const std::int64_t sum = add_integers(call, *number, step);
  if (call.has_failed) return;
  call.data.put_string(call.words[1], std::to_string(sum), old.expires_ms);
  call.notify(EventClass::string, "incrby", call.words[1]);
  call.reply.integer(sum);
}

void incr(Invocation& call) {
  add(call, read_increment(call));
}

void decr(Invocation& call) {
  add(call, -read_decrement(call));
}

void incrbyfloat(Invocation& call) {
  const Value old = call.string(call.words[1]).value_or(Value{.text = StoredString("0")});
  const auto number = read_long_number(old.text.in_head().value_or(""));
  const auto step = read_long_number(call.words[2]);
  if (!number || !step) return call.fail(not_a_number);
  const Bytes sum = add_numbers(call, *number, *step);
  if (call.has_failed) return;
  call.data.put_string(call.words[1], sum, old.expires_ms);
  call.notify(EventClass::string, "incrbyfloat", call.words[1]);
  call.reply.bulk(sum);
}

/// Writes the command's last argument into the string at `offset`, and replies with the new length.
void overwrite(Invocation& call, const Value& old, std::size_t offset) {
  const BytesView part = call.words.back();
  if (offset + part.size() > call.data.longest_string()) call.fail(string_too_long);
  if (call.has_failed) return;
  StringEdit text = call.data.edit_string(call.words[1], old.text, offset + part.size());
  text.write(offset, part);
  text.store(old.expires_ms);
  call.notify(EventClass::string, call.is(0, "append") ? "append" : "setrange", call.words[1]);
  call.reply.count(text.size());
}

void append(Invocation& call) {
  const Value old = call.string(call.words[1]).value_or(Value{});
  overwrite(call, old, old.text.size());
}

void length(Invocation& call) {
  const Value present = call.string(call.words[1]).value_or(Value{});
  if (!call.has_failed) call.reply.count(present.text.size());
}

void setrange(Invocation& call) {
  const std::int64_t offset = call.integer(2);
  if (offset < 0) return call.fail("ERR offset is out of range");
  if (call.words[3].empty()) return length(call);
  overwrite(call, call.string(call.words[1]).value_or(Value{}), magnitude(offset));
}

void getrange(Invocation& call) {
  const std::int64_t start = call.integer(2);
  const std::int64_t stop = call.integer(3);
  const StoredString text = call.string(call.words[1]).value_or(Value{}).text;
  if (call.has_failed) return;
  if (start < 0 && start > stop) return call.reply.bulk("");
  const Slice slice = string_slice_of(start, stop, text.size());
  const BytesView part = call.read(text, slice.first, slice.count);
  if (!call.has_failed) call.reply.bulk(part);
}

constexpr Keys pairs{.first = 1, .last = -1, .step = 2};

constexpr std::array commands = {
    data_row("get", 2, readonly | fast, get, "Returns the value of a string."),
    data_row("set", -3, write, set, "Sets the value of a string, whatever the key held."),
    data_row("setnx", 3, write | fast, msetnx, "Sets a string if the key is free."),
    data_row("setex", 4, write, setex<TimeForm::ex>, "Sets a string for some seconds."),
    data_row("psetex", 4, write, setex<TimeForm::px>, "Sets a string for some milliseconds."),
    data_row("getset", 3, write | fast, getset, "Sets a string and returns its old value."),
    data_row("getdel", 2, write | fast, getdel, "Returns a string and deletes it."),
    data_row("delifeq", 3, write | fast, delifeq, "Deletes a string if it has the given value."),
    data_row("delex", -2, write | fast, delex,
             "Deletes a key, or a string that meets a condition."),
    data_row("digest", 2, readonly | fast, digest, "Returns a hash value of a string, for IFDEQ."),
    data_row("getex", -2, write | fast, getex, "Returns a string and changes its expiry."),
    data_row("mget", -2, readonly | fast, mget, "Returns several strings.", only_keys,
             Split::values),
    data_row("mset", -3, write, mset, "Sets several strings.", pairs, Split::ok),
    data_row("msetnx", -3, write, msetnx, "Sets several strings if all keys are free.", pairs),
    data_row("incr", 2, write | fast, incr, "Adds 1 to an integer."),
    data_row("incrby", 3, write | fast, incr, "Adds to an integer."),
    data_row("decr", 2, write | fast, decr, "Subtracts 1 from an integer."),
    data_row("decrby", 3, write | fast, decr, "Subtracts from an integer."),
    data_row("incrbyfloat", 3, write | fast, incrbyfloat, "Adds to a floating-point number."),
    data_row("append", 3, write | fast, append, "Adds bytes at the end of a string."),
    data_row("strlen", 2, readonly | fast, length, "Counts the bytes of a string."),
    data_row("setrange", 4, write, setrange, "Writes bytes into a string at an offset."),
    data_row("getrange", 4, readonly, getrange, "Returns a part of a string."),
    data_row("substr", 4, readonly, getrange, "Returns a part of a string, like GETRANGE."),
    data_row("lcs", -3, readonly, longest_common_subsequence,
             "Returns the longest subsequence that two strings share.", two_keys),
};

}  // namespace on_strings
}  // namespace

Group string_commands() {
  return {.name = "string", .commands = on_strings::commands};
}

}  // namespace coterie::redis
