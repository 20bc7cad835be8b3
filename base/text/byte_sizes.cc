#include "base/text/byte_sizes.h"

#include <algorithm>
#include <array>

#include "base/text/text.h"

namespace coterie {
namespace {

struct SizeUnit {
  std::string_view name;
  std::uint64_t bytes = 1;
};

constexpr auto size_units = std::to_array<SizeUnit>({{"TiB", 1ULL << 40},
                                                     {"TB", 1'000'000'000'000},
                                                     {"GiB", 1ULL << 30},
                                                     {"GB", 1'000'000'000},
                                                     {"MiB", 1ULL << 20},
                                                     {"MB", 1'000'000},
                                                     {"KiB", 1ULL << 10},
                                                     {"kB", 1'000},
                                                     {"B", 1}});

}  // namespace

std::optional<std::uint64_t> size_in(std::string_view text) {
  const std::string_view number = text.substr(0, text.find_first_not_of("0123456789."));
  std::string name = lower_case(trimmed(text.substr(number.size())));
  if (!name.ends_with('b')) name += 'b';
  const auto unit = std::ranges::find(size_units, name,
                                      [](const SizeUnit& each) { return lower_case(each.name); });
  const auto [before, after] = cut_at(number, '.');
  const auto whole = whole_number(before);
  if (unit == size_units.end() || !whole || *whole >= (1ULL << 63) / unit->bytes) return {};
  if (before == number) return *whole * unit->bytes;
  const auto fraction = whole_number(after);
  if (!fraction || after.size() > 6 || unit->bytes == 1) return {};
  std::uint64_t scale = 1;
  for (std::size_t i = 0; i < after.size(); ++i) scale *= 10;
  return *whole * unit->bytes + *fraction * unit->bytes / scale;
}

std::string size_text(std::uint64_t bytes) {
  const auto unit = std::ranges::find_if(size_units, [bytes](const SizeUnit& each) {
    return each.bytes == 1 || (bytes != 0 && bytes % each.bytes == 0);
  });
  return std::to_string(bytes / unit->bytes).append(unit->name);
}

}  // namespace coterie
