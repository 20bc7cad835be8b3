#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "tools/coterie/collect/source.h"
#include "tools/coterie/files/choice.h"
#include "tools/coterie/files/rows.h"

namespace coterie::tool {

/// A position in a file or a pipe, at the beginning of a line.
struct LinePosition {
  std::uint64_t offset = 0;
  std::uint64_t lines = 0;  ///< the number of lines before `offset`
  /// The last bytes before `offset`, at most `line_tail_bytes`. They show whether a file still has
  /// the contents that were read.
  Bytes tail{};
};
inline constexpr std::size_t line_tail_bytes = 256;
/// Appends `bytes`, and keeps the last `line_tail_bytes`.
void extend_tail(Bytes& tail, std::string_view bytes);

/// Cuts bytes into lines as they arrive, and makes an item of each line that is not blank.
class LineItems {
 public:
  struct Origin {
    std::string name;      ///< the input's name in messages
    std::string label;     ///< the first part of derived keys
    std::uint64_t id = 0;  ///< tells inputs with the same label apart
  };

  /// Without a format in `choice`, each line is a value.
  LineItems(FileChoice choice, Origin origin, LinePosition start = {});

  void add(std::string_view bytes, std::vector<Item>& out);
  /// Takes the bytes behind the last line feed as a line.
  void finish(std::vector<Item>& out);
  /// Returns the position behind the last whole line.
  [[nodiscard]] const LinePosition& position() const { return position_; }

 private:
  /// Warns once if the first lines show that the input begins with a title.
  void look_for_title(std::string_view line);
  void end_line(std::vector<Item>& out);
  [[nodiscard]] Item begun_item() const;
  [[nodiscard]] Result<FileRecord> parse(std::string_view line, Item& item) const;

  FileChoice choice_;
  Origin origin_;
  LinePosition position_;
  std::vector<Row> first_rows_;
  Bytes begun_;                     // the part of a line that has arrived
  std::uint64_t passed_bytes_ = 0;  // of a line that is too long, which is passed on in pieces
};

}  // namespace coterie::tool
