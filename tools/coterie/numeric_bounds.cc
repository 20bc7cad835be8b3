#include "tools/coterie/numeric_bounds.h"

#include <optional>
#include <utility>

#include "tools/coterie/commands.h"
#include "tools/coterie/files/excerpt.h"
#include "tools/coterie/files/key_text.h"
#include "tools/coterie/outage.h"

namespace coterie::tool {
namespace {

constexpr std::uint32_t sampled_keys = 100;

/// Returns the padded sort key. A key with a number that is too long stays as it is.
Bytes in_numeric_order(const Bytes& sort_key) {
  return numeric_sort_key(sort_key).value_or(sort_key);
}

/// Finds a sort key that is in the range either as bytes or as a number, but not as both.
class BoundsJudge {
 public:
  explicit BoundsJudge(const Arguments& arguments)
      : arguments_(arguments),
        from_(in_numeric_order(arguments.sort_key)),
        to_(in_numeric_order(arguments.sort_key_to)) {}

  void look_at(const Bytes& key) {
    if (!key.starts_with(arguments_.sort_key_prefix) || !has_numeric_part(key)) return;
    const Bytes number = in_numeric_order(key);
    const bool is_meant = number >= from_ && (to_.empty() || number < to_);
    const bool is_taken =
        key >= arguments_.sort_key && (to_.empty() || key < arguments_.sort_key_to);
    if (is_taken && !is_meant && !extra_) extra_ = key;
    if (is_meant && !is_taken && !missed_) missed_ = key;
  }

  [[nodiscard]] bool has_extra() const { return extra_.has_value(); }

  [[nodiscard]] BoundsDoubt doubt() const {
    if (!extra_ && !missed_) return {};
    const Bytes& key = extra_ ? *extra_ : *missed_;
    std::string advice =
        "To sort these keys as numbers, export them as JSON, import that into a new bucket with "
        "--numeric-sort, and use that option here too";
    if (in_numeric_order(key) == key) {
      advice = "These keys are padded with zeros; add --numeric-sort to pad the bounds";
    } else if (arguments_.file.sorts_numbers) {
      advice = "These keys were stored without --numeric-sort. " + advice;
    }
    return {.warning = std::string("sort keys compare as texts, not as numbers, so this range ") +
                       (extra_ ? "also has " : "lacks ") + excerpt(key) + ". " + advice,
            .may_take_too_much = has_extra()};
  }

 private:
  const Arguments& arguments_;
  Bytes from_;
  Bytes to_;
  std::optional<Bytes> extra_;
  std::optional<Bytes> missed_;
};

}  // namespace

BoundsDoubt check_numeric_bounds(const Arguments& arguments, client::Client& client) {
  if (!has_numeric_part(arguments.sort_key) && !has_numeric_part(arguments.sort_key_to)) return {};
  BoundsJudge judge(arguments);
  const auto read = [&](const client::Range& range, bool descends, bool is_whole) -> Result<void> {
    const client::ScanOptions options{.r = arguments.r,
                                      .page_records = is_whole ? 0 : sampled_keys,
                                      .descending = descends,
                                      .shape = client::RangeShape::keys};
    for (client::Cursor cursor; !judge.has_extra();) {
      auto page = client.scan(range, cursor, options);
      if (!page && is_whole && wait_out_rate_limit(page.error())) continue;
      if (!page) return std::unexpected(page.error());
      for (const auto& record : page->records) {
        if (!record.siblings.empty()) judge.look_at(record.sort_key);
      }
      if (page->is_last || !is_whole) break;
      cursor = std::move(page->next);
    }
    return {};
  };
  const bool deletes = arguments.command == Command::remove;
  client::Range range = range_of(arguments);
  const bool is_empty = !range.sort_key_to.empty() && range.sort_key_to <= range.sort_key_from;
  if (const auto done = is_empty ? Result<void>() : read(range, false, deletes); !done) {
    if (!deletes) return {};
    return {.warning =
                "sort keys compare as texts, and the search for numbers outside the bounds "
                "has failed: " +
                done.error().message,
            .may_take_too_much = true};
  }
  range.sort_key_from.clear();
  range.sort_key_to.clear();
  if (read(range, false, false)) (void)read(range, true, false);
  return judge.doubt();
}

}  // namespace coterie::tool
