#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/codec.h"
#include "node/registers/call.h"

namespace coterie::explore::flushes {

/// The sort key of each register's only Redis key, and the text that it has at the beginning.
[[nodiscard]] Bytes list_key();
inline constexpr BytesView first_list = "old";

/// The calls of some clients, and one flush, which has the index after the calls. A call is a text
/// such as "Ab": a capital letter appends the call's index to the list of that register, and a
/// small letter reads it. Its first register is its home.
class History {
 public:
  explicit History(const std::vector<std::string>& calls);

  [[nodiscard]] std::size_t flush() const { return entries_.size() - 1; }
  [[nodiscard]] bool has_begun(std::size_t index) const { return entries_[index].has_begun; }
  [[nodiscard]] registers::Call call(std::size_t index) const;
  void begin(std::size_t index);
  /// A call that ends with an error may take effect at any later time, or never.
  void end(std::size_t index, const Result<Bytes>& result);
  /// Says so if no order of the calls and the flush explains the answers so far.
  [[nodiscard]] const std::string& violation() const { return violation_; }
  void describe(ByteWriter& writer) const;

 private:
  struct Entry {
    std::string uses;
    bool has_begun = false;
    unsigned after = 0;  // a bit for each entry that was answered when this one began
    std::optional<Bytes> answer = {};
  };

  [[nodiscard]] unsigned answered() const;
  [[nodiscard]] bool has_order(unsigned placed, const std::vector<Bytes>& lists) const;

  std::vector<Entry> entries_;
  std::string violation_;
};

}  // namespace coterie::explore::flushes
