#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "tools/coterie/files/file_record.h"

namespace coterie::tool {

/// Joins several parts with "#". A backslash comes before each "#" and each backslash in a part, so
/// different parts give different keys. A single part stays as it is.
[[nodiscard]] Bytes joined_key(const std::vector<Bytes>& parts);

/// Returns true if a sort key is a number, or has one between its "#".
[[nodiscard]] bool has_numeric_part(std::string_view sort_key);

/// Writes the numbers of a sort key so that their bytes sort as the numbers do. A number gets 20
/// digits before its point, and a negative number is "-" and its difference to 10^20. Error:
/// `invalid_argument` if a number is too large. A padded number stays as it is. Stored keys depend
/// on this form.
[[nodiscard]] Result<Bytes> numeric_sort_key(std::string_view sort_key);

/// Looks at the keys of an import, to find repeated keys and numbers that sort in the wrong order.
class KeySurvey {
 public:
  /// Only this many keys are searched for repetitions, with 16 bytes of memory for each.
  static constexpr std::size_t keys_most = 8'000'000;

  struct Repetitions {
    std::uint64_t count = 0;  // of the records that have the key of an earlier one
    std::uint64_t hash = 0;   // of one such key
    bool is_merged = false;   // different sort keys were padded to this key
  };

  /// `unpadded` is the sort key before numeric_sort_key(), or empty.
  void add(const FileRecord& record, std::string_view unpadded, bool finds_repetitions);
  void add(KeySurvey other);

  /// Returns true if the numbers in the sort keys have different lengths, or are negative.
  [[nodiscard]] bool has_disordered_numbers() const { return has_disordered_numbers_; }
  [[nodiscard]] std::uint64_t sort_keys_without_numbers() const { return without_numbers_; }
  /// Returns true if a part of the sort keys is a number in only some records.
  [[nodiscard]] bool has_mixed_parts() const { return (number_parts_ & text_parts_) != 0; }
  /// Returns true if further keys are not searched for repetitions.
  [[nodiscard]] bool is_full() const { return hashes_.size() == keys_most; }
  [[nodiscard]] Repetitions repetitions();
  [[nodiscard]] static std::uint64_t hash_of_key(const FileRecord& record);

 private:
  void add_width(std::size_t part, std::size_t digits);

  // The hashes of each key and of its unpadded sort key.
  std::vector<std::pair<std::uint64_t, std::uint64_t>> hashes_;
  std::uint64_t number_parts_ = 0;  // one bit for each part
  std::uint64_t text_parts_ = 0;
  std::vector<std::size_t> widths_;  // of the last number in each part; 0 if there was none
  bool has_disordered_numbers_ = false;
  std::uint64_t without_numbers_ = 0;
};

}  // namespace coterie::tool
