#include "node/ports/redis/commands/lcs.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/redis_limits.h"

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

}  // namespace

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

}  // namespace coterie::redis
