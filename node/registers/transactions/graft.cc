#include "node/registers/transactions/graft.h"

#include <utility>

#include "base/codec.h"
#include "node/registers/draft.h"

namespace coterie::registers {

Graft::Graft(Pages& pages, std::size_t part_bytes) : grows_(pages.has_grown()) {
  Page& root = pages.change(0);
  root.dropped = pages.replaced();
  pages.allow_counts();
  pages.count_changes();
  // The order is by level, from the root down.
  std::vector<Page*> order = {&root};
  for (std::size_t index = 0; index < order.size(); ++index) {
    Page& page = *order[index];
    for (PageLink& link : page.links) {
      if (link.page.version != pages.version()) continue;
      order.push_back(&pages.change(link.page.number));
      link.page = {.number = order.size() - 1, .version = 0};
    }
    if (index == 0) continue;
    if (parts_.empty() || parts_.back().height != page.height ||
        parts_.back().pages.size() >= part_bytes) {
      parts_.push_back({.height = page.height, .first_index = index});
    }
    ByteWriter(parts_.back().pages).sized(encode_register({}, page));
  }
  root_ = encode_register({}, root);
  names_.resize(order.size());
}

std::optional<Graft::Part> Graft::take_part() {
  if (parts_.empty() || (unnamed_parts_ > 0 && parts_.back().height != height_)) {
    return std::nullopt;
  }
  Part part = std::move(parts_.back());
  parts_.pop_back();
  ++unnamed_parts_;
  height_ = part.height;
  if (part.height == 0) return part;
  const Bytes unnamed = std::exchange(part.pages, {});
  for (ByteReader reader(unnamed); reader.left() > 0;) {
    ByteWriter(part.pages).sized(with_names(reader.sized()));
  }
  return part;
}

bool Graft::on_stored(const StoredPages& stored) {
  if (stored.first_index > names_.size() || stored.count > names_.size() - stored.first_index) {
    return false;
  }
  for (std::size_t i = 0; i < stored.count; ++i) {
    names_[stored.first_index + i] = {stored.first_name.number + i, stored.first_name.version};
  }
  --unnamed_parts_;
  return true;
}

Bytes Graft::with_names(BytesView page) const {
  Page named = *decode_register({}, page);
  for (PageLink& link : named.links) {
    if (link.page.version == 0) link.page = names_[link.page.number];
  }
  return encode_register({}, named);
}

Bytes Graft::writes() const {
  return Draft::journal_of_root(with_names(root_));
}

void Graft::describe(ByteWriter& writer) const {
  writer.varint(parts_.size());
  for (const PageName& name : names_) writer.varint(name.number);
}

}  // namespace coterie::registers
