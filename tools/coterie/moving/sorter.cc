#include "tools/coterie/moving/sorter.h"

#include <utility>

namespace coterie::tool {

Result<void> Sorter::add(Bytes text) {
  constexpr std::size_t set_node_bytes = 96;
  added_bytes_ += text.size() + set_node_bytes;
  texts_.insert(std::move(text));
  return added_bytes_ > memory_bytes_ ? spill() : Result<void>();
}

Result<void> Sorter::spill() {
  if (!file_) {
    auto opened = Database::open("", {});
    if (!opened) return std::unexpected(opened.error());
    file_ = *std::move(opened);
    auto made = file_->run_script("PRAGMA journal_mode = OFF; BEGIN; CREATE TABLE added (text)");
    if (!made) return made;
  }
  for (const Bytes& text : std::exchange(texts_, {})) {
    const auto added = file_->run("INSERT INTO added VALUES (CAST(? AS BLOB))", {text});
    if (!added) return std::unexpected(added.error());
  }
  return {};
}

Result<std::optional<Bytes>> Sorter::take() {
  if (!texts_.empty()) return std::move(texts_.extract(texts_.begin()).value());
  if (file_) {
    if (taken_rows_ == 0) {
      const auto made =
          file_->run_script("CREATE TABLE sorted AS SELECT text FROM added ORDER BY 1");
      if (!made) return std::unexpected(made.error());
    }
    auto rows = file_->run("SELECT text FROM sorted WHERE rowid = ?", {++taken_rows_});
    if (!rows) return std::unexpected(rows.error());
    if (!rows->empty()) return std::move(rows->front().front().text);
  }
  *this = Sorter(memory_bytes_);
  return std::nullopt;
}

}  // namespace coterie::tool
