#include "node/ports/redis/lua/pattern_steps.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <optional>
#include <vector>

#include "base/limits/redis_limits.h"

namespace coterie::redis::lua {
namespace {

/// Returns true if the character is in the class named by `letter`, such as 'd' for "%d".
bool is_in_class(unsigned char each, unsigned char letter) {
  static constexpr BytesView letters = "acdlpsuwxz";
  static constexpr std::array<int (*)(int), letters.size()> tests = {
      isalpha, iscntrl, isdigit, islower,  ispunct,
      isspace, isupper, isalnum, isxdigit, [](int c) { return c == 0 ? 1 : 0; }};
  const auto found = letters.find(static_cast<char>(std::tolower(letter)));
  if (found == BytesView::npos) return each == letter;
  return (tests[found](each) != 0) == (std::islower(letter) != 0);
}

/// Returns true if the character matches a pattern item such as "a", ".", "%d" or "[^a-f]".
bool is_in_item(char character, BytesView item) {
  const auto each = static_cast<unsigned char>(character);
  const auto at = [item](std::size_t i) { return static_cast<unsigned char>(item[i]); };
  if (item[0] == '%') return is_in_class(each, at(1));
  if (item[0] != '[') return item[0] == '.' || item[0] == character;
  const bool is_negated = item[1] == '^';
  for (std::size_t i = is_negated ? 2 : 1; i + 1 < item.size(); ++i) {
    bool is_in = at(i) == each;
    if (item[i] == '%') {
      is_in = is_in_class(each, at(++i));
    } else if (item[i + 1] == '-' && i + 3 < item.size()) {
      is_in = at(i) <= each && each <= at(i + 2);
      i += 2;
    }
    if (is_in) return !is_negated;
  }
  return is_negated;
}

/// Returns the first item of the pattern, or an empty view if that item is malformed.
BytesView first_item(BytesView pattern) {
  if (pattern.starts_with('%')) return pattern.size() < 2 ? BytesView() : pattern.substr(0, 2);
  if (!pattern.starts_with('[')) return pattern.substr(0, 1);
  for (std::size_t i = pattern.starts_with("[^") ? 2 : 1; i < pattern.size();) {
    i += pattern[i] == '%' ? 2U : 1U;
    if (i < pattern.size() && pattern[i] == ']') return pattern.substr(0, i + 1);
  }
  return {};
}

/// Simulates matching a Lua pattern to count the steps that Lua would take. A malformed item is
/// treated as a mismatch. Lua would stop there with an error, so the count is still an upper bound.
class Rehearsal {
 public:
  using End = std::optional<std::size_t>;  // where a match ends; nullopt if nothing matches

  Rehearsal(BytesView text, std::uint64_t most) : text_(text), most_(most) {}

  [[nodiscard]] std::uint64_t steps() const { return steps_; }
  [[nodiscard]] bool is_spent() const { return steps_ > most_; }

  End attempt(std::size_t at, BytesView rest, std::size_t depth) {
    if (depth > limits::redis_script_depth) steps_ = most_ + 1;
    for (++steps_; !is_spent(); ++steps_) {
      if (rest.empty()) return at;
      if (rest == "$") return at == text_.size() ? End(at) : End();
      if (rest[0] == '(' || rest[0] == ')') return capture(at, rest, depth + 1);
      const BytesView item = first_item(rest);
      steps_ += item.empty() ? rest.size() : item.size() / 4;
      if (item.empty()) break;
      rest.remove_prefix(item.size());
      End next;
      if (item[0] == '%' && BytesView("bf0123456789").contains(item[1])) {
        next = escape(at, item[1], rest);
      } else if (!rest.empty() && BytesView("?*+-").contains(rest[0])) {
        return repeat(at, item, rest, depth + 1);
      } else if (takes(at, item)) {
        next = at + 1;
      }
      if (!next) break;
      at = *next;
    }
    return {};
  }

 private:
  struct Capture {
    std::size_t begin = 0;
    End end;
    bool is_position = false;
  };

  bool takes(std::size_t at, BytesView item) {
    steps_ += 1 + item.size() / 4;
    return !is_spent() && at < text_.size() && is_in_item(text_[at], item);
  }

  /// Matches a repeated item of the pattern. `rest` begins with the quantifier, such as "*".
  End repeat(std::size_t at, BytesView item, BytesView rest, std::size_t depth) {
    const char sign = rest[0];
    rest.remove_prefix(1);
    if (sign == '-') {
      do {
        if (const End end = attempt(at, rest, depth)) return end;
      } while (takes(at++, item));
      return {};
    }
    std::size_t count = 0;
    while ((sign != '?' || count == 0) && takes(at + count, item)) ++count;
    for (; count > 0 && !is_spent(); --count) {
      if (const End end = attempt(at + count, rest, depth)) return end;
    }
    return sign == '+' ? End() : attempt(at, rest, depth);
  }

  End capture(std::size_t at, BytesView rest, std::size_t depth) {
    if (rest[0] == '(') {
      captures_.push_back({.begin = at, .end = {}, .is_position = rest.starts_with("()")});
      const End end = attempt(at, rest.substr(1), depth);
      captures_.pop_back();
      return end;
    }
    for (std::size_t i = captures_.size(); i-- > 0;) {
      if (captures_[i].end) continue;
      captures_[i].end = at;
      const End end = attempt(at, rest.substr(1), depth);
      captures_[i].end.reset();
      return end;
    }
    return {};
  }

  /// Matches "%b", "%f" or a back-reference such as "%1". Consumes any arguments of that item from
  /// `rest`.
  End escape(std::size_t at, char letter, BytesView& rest) {
    if (letter == 'b') return balanced(at, rest);
    if (letter == 'f') {
      const BytesView set = first_item(rest);
      steps_ += set.empty() ? rest.size() : set.size();
      rest.remove_prefix(set.size());
      if (!set.starts_with('[') || is_in_item(at == 0 ? '\0' : text_[at - 1], set)) return {};
      return is_in_item(at == text_.size() ? '\0' : text_[at], set) ? End(at) : End();
    }
    const auto index = static_cast<std::size_t>(letter - '1');
    if (index >= captures_.size()) return {};
    const Capture& earlier = captures_[index];
    if (!earlier.end || earlier.is_position) return {};
    const BytesView same = text_.substr(earlier.begin, *earlier.end - earlier.begin);
    steps_ += same.size() / 16;
    return text_.substr(at).starts_with(same) ? End(at + same.size()) : End();
  }

  End balanced(std::size_t at, BytesView& rest) {
    const BytesView pair = rest.substr(0, 2);
    rest.remove_prefix(pair.size());
    if (pair.size() < 2 || !text_.substr(at).starts_with(pair[0])) return {};
    for (std::size_t open = 1; ++at < text_.size(); ++steps_) {
      if (text_[at] == pair[1]) {
        if (--open == 0) return at + 1;
      } else if (text_[at] == pair[0]) {
        ++open;
      }
    }
    return {};
  }

  BytesView text_;
  std::uint64_t most_;
  std::uint64_t steps_ = 0;
  std::vector<Capture> captures_;
};

}  // namespace

std::uint64_t pattern_steps(const Search& search, std::uint64_t most) {
  // In Lua 5.1, a pattern ends at its first zero byte.
  BytesView pattern = search.pattern.substr(0, search.pattern.find('\0'));
  const bool is_anchored = search.may_anchor && pattern.starts_with('^');
  if (is_anchored) pattern.remove_prefix(1);
  Rehearsal rehearsal(search.text, most);
  std::uint64_t left = search.matches;
  for (std::size_t at = search.from; at <= search.text.size() && left > 0;) {
    const auto end = rehearsal.attempt(at, pattern, 0);
    if (is_anchored || rehearsal.is_spent()) break;
    if (end) --left;
    at = std::max(at + 1, end.value_or(0));
  }
  return rehearsal.steps();
}

}  // namespace coterie::redis::lua
