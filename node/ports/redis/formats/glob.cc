#include "node/ports/redis/formats/glob.h"

#include <algorithm>
#include <optional>

#include "base/limits/redis_limits.h"

// fnmatch(3) cannot match Redis patterns: it stops at a zero byte and has different rules for
// "[...]".
namespace coterie::redis {
namespace {

/// The result of matching one byte against one pattern element: a literal, '?' or "[...]".
struct GlobStep {
  bool fits = false;
  std::size_t length = 1;  // the number of pattern bytes consumed
};

/// Matches one byte against the "[...]" class at the start of `pattern`. A class without a closing
/// bracket extends to the end of the pattern.
GlobStep match_brackets(BytesView pattern, unsigned char byte) {
  const auto byte_at = [pattern](std::size_t i) { return static_cast<unsigned char>(pattern[i]); };
  const bool is_negated = pattern.starts_with("[^");
  bool is_listed = false;
  std::size_t at = is_negated ? 2 : 1;
  for (; at < pattern.size() && pattern[at] != ']'; ++at) {
    const bool is_escape = pattern[at] == '\\' && at + 1 < pattern.size();
    if (is_escape) ++at;
    const unsigned char first = byte_at(at);
    if (!is_escape && at + 2 < pattern.size() && pattern[at + 1] == '-') at += 2;
    const unsigned char last = byte_at(at);
    is_listed = is_listed || (byte >= std::min(first, last) && byte <= std::max(first, last));
  }
  return {.fits = is_listed != is_negated, .length = std::min(at + 1, pattern.size())};
}

GlobStep match_byte(BytesView pattern, char byte) {
  if (pattern.empty()) return {};
  if (pattern[0] == '[') return match_brackets(pattern, static_cast<unsigned char>(byte));
  if (pattern[0] == '\\' && pattern.size() > 1) return {.fits = pattern[1] == byte, .length = 2};
  return {.fits = pattern[0] == '?' || pattern[0] == byte};
}

}  // namespace

bool matches(BytesView pattern, BytesView text) {
  const std::size_t most_steps =
      limits::redis_pattern_steps + limits::redis_pattern_steps_a_byte * text.size();
  if (pattern.size() > most_steps) return false;
  // After a mismatch, it is enough to backtrack to the last '*' and let it match one more byte.
  std::optional<BytesView> pattern_after_star;
  BytesView text_after_star;
  for (std::size_t steps = 0; steps <= most_steps;) {
    if (pattern == "*") return true;
    if (pattern.starts_with('*')) {
      pattern.remove_prefix(1);
      pattern_after_star = pattern;
      text_after_star = text;
      continue;
    }
    if (text.empty()) return pattern.empty();
    const GlobStep step = match_byte(pattern, text[0]);
    steps += step.length;
    if (step.fits) {
      pattern.remove_prefix(step.length);
      text.remove_prefix(1);
    } else if (pattern_after_star) {
      text_after_star.remove_prefix(1);
      pattern = *pattern_after_star;
      text = text_after_star;
    } else {
      return false;
    }
  }
  return false;
}

}  // namespace coterie::redis
