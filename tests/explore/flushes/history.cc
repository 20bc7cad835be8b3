#include "tests/explore/flushes/history.h"

#include <algorithm>
#include <cctype>

#include "redis_formats/records.h"

namespace coterie::explore::flushes {
namespace {

bool appends(char letter) {
  return std::isupper(letter) != 0;
}

/// Takes a call's letters and then its element. Returns the lists, each followed by a space.
Result<Bytes> use_lists(registers::Draft& home, BytesView arguments) {
  Bytes out;
  for (const char letter : arguments.substr(0, arguments.size() - 1)) {
    registers::Draft& draft = home.other(Bytes(1, static_cast<char>(std::toupper(letter))));
    const auto entry = draft.get(list_key());
    Bytes list(entry ? entry->value : "");
    if (appends(letter)) draft.put(list_key(), list += arguments.back(), 0);
    out += list + ' ';
  }
  return out;
}

constexpr registers::Function lists_function{.name = "lists", .run = use_lists, .only_reads = {}};

}  // namespace

Bytes list_key() {
  return redis::head_key("list");
}

History::History(const std::vector<std::string>& calls) {
  for (const std::string& uses : calls) entries_.push_back({.uses = uses});
  entries_.emplace_back();
}

registers::Call History::call(std::size_t index) const {
  const std::string& uses = entries_[index].uses;
  return {.request = index + 1,
          .function = &lists_function,
          .arguments = uses + std::to_string(index),
          .id = {.high = index + 1, .low = 1},
          .only_reads = std::ranges::none_of(uses, appends),
          .priority = index};
}

unsigned History::answered() const {
  unsigned out = 0;
  for (std::size_t i = 0; i < entries_.size(); ++i) out |= entries_[i].answer ? 1U << i : 0U;
  return out;
}

void History::begin(std::size_t index) {
  entries_[index].has_begun = true;
  entries_[index].after = answered();
}

void History::end(std::size_t index, const Result<Bytes>& result) {
  if (!result) return;
  entries_[index].answer = *result;
  if (has_order(0, std::vector(2, Bytes(first_list)))) return;
  violation_ = "no order explains that " + entries_[index].uses + " has seen \"" + *result + '"';
}

bool History::has_order(unsigned placed, const std::vector<Bytes>& lists) const {
  if ((answered() & ~placed) == 0) return true;
  for (std::size_t i = 0; i < entries_.size(); ++i) {
    const Entry& entry = entries_[i];
    if (!entry.has_begun || (placed >> i & 1) != 0 || (entry.after & ~placed) != 0) continue;
    std::vector<Bytes> next = i == flush() ? std::vector<Bytes>(lists.size()) : lists;
    Bytes answer;
    for (const char letter : entry.uses) {
      Bytes& list = next.at(static_cast<std::size_t>(std::toupper(letter) - 'A'));
      if (appends(letter)) list += std::to_string(i);
      answer += list + ' ';
    }
    if (entry.answer.value_or(answer) == answer && has_order(placed | 1U << i, next)) return true;
  }
  return false;
}

void History::describe(ByteWriter& writer) const {
  for (const Entry& entry : entries_) {
    writer.u8(entry.has_begun ? 1 : 0);
    writer.varint(entry.after);
    writer.sized(entry.answer.value_or("?"));
  }
}

}  // namespace coterie::explore::flushes
