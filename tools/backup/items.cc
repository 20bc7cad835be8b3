#include "tools/backup/items.h"

#include <utility>

#include "base/hash.h"

namespace coterie::backup {
namespace {

/// The items that result from applying one patch to an older list of items.
class Patched final : public Items {
 public:
  Patched(Blocks patch, Items* base) : patch_(std::move(patch)), base_(base) {}
  Patched(Blocks patch, std::unique_ptr<Items> base)
      : patch_(std::move(patch)), base_(base.get()), owned_base_(std::move(base)) {}

  std::optional<Item> current() override {
    if (!item_ && status_) find_item();
    return item_;
  }

  void advance() override {
    item_.reset();
    if (kept_ == 0) return;
    --kept_;
    base_->advance();
  }

  [[nodiscard]] Result<void> status() const override {
    auto below = base_ == nullptr ? Result<void>() : base_->status();
    return below ? status_ : below;
  }

 private:
  void find_item() {
    if (kept_ > 0) {
      item_ = base_->current();
    } else if (const auto step = next_step()) {
      kept_ = step->kept;
      if (kept_ == 0) item_ = Item{.key = step->key, .value = step->value};
      if (kept_ > 0 && base_ != nullptr) item_ = base_->seek(step->key);
    }
    if (kept_ > 0 && !item_) status_ = patch_.damaged("it keeps items that do not exist");
  }

  std::optional<wire::PatchStep> next_step() {
    if (steps_.left() == 0) {
      if (patch_.empty()) return std::nullopt;
      auto block = patch_.take();
      if (!block) {
        status_ = std::unexpected(block.error());
        return std::nullopt;
      }
      block_ = *std::move(block);
      steps_ = ByteReader(block_);
    }
    const wire::PatchStep step = wire::read_step(steps_);
    if (steps_.ok()) return step;
    status_ = patch_.damaged("a step is malformed");
    return std::nullopt;
  }

  Blocks patch_;
  Items* base_;
  std::unique_ptr<Items> owned_base_;
  Bytes block_;
  ByteReader steps_{BytesView()};
  // How many more items the patch's current step copies unchanged from the older list.
  std::uint64_t kept_ = 0;
  std::optional<Item> item_;
  Result<void> status_;
};

}  // namespace

ItemKey split_key(const Item& item) {
  ByteReader reader(item.key);
  (void)reader.u64();  // skip the token
  ItemKey out{.bucket = BucketId{reader.u32_sorted()},
              .partition_key = reader.raw(reader.u16_sorted())};
  if (wire::has_kind(item.value, wire::ItemKind::register_record)) (void)reader.u8();
  out.sort_key = reader.raw(reader.left());
  return out;
}

double share_before(BytesView key) {
  return static_cast<double>(ByteReader(key).u64_sorted()) / 0x1p64;
}

Bytes register_key(Token token, BucketId bucket, BytesView partition_key) {
  Bytes key;
  ByteWriter writer(key);
  writer.u64_sorted(token.value);
  writer.u32_sorted(bucket.value);
  writer.u16_sorted(static_cast<std::uint16_t>(partition_key.size()));
  return key.append(partition_key);
}

Bytes record_key(BytesView register_key, BytesView sort_key) {
  // Without the zero byte, a record with an empty sort key would get the key of the register's
  // head.
  return (Bytes(register_key) + '\0').append(sort_key);
}

void Tally::add(const Item& item) {
  hash = hash64(item.value, hash64(item.key, hash));
  if (wire::has_kind(item.value, wire::ItemKind::small_register)) {
    for (ByteReader reader(item.value.substr(1)); reader.ok() && reader.left() > 0; ++records) {
      (void)wire::read_step(reader);
    }
  } else if (!wire::has_kind(item.value, wire::ItemKind::register_head)) {
    ++records;
  }
}

std::optional<Item> Items::seek(BytesView key) {
  auto item = current();
  for (; item && item->key < key; item = current()) advance();
  return item;
}

Result<void> Items::drain(const ItemSink& sink) {
  for (; const auto item = current(); advance()) {
    if (auto taken = sink(*item); !taken) return taken;
  }
  return status();
}

std::unique_ptr<Items> patched(std::vector<Blocks> patches, Items* base) {
  if (patches.empty()) patches.emplace_back();
  std::unique_ptr<Items> out = std::make_unique<Patched>(std::move(patches.front()), base);
  for (std::size_t i = 1; i < patches.size(); ++i) {
    out = std::make_unique<Patched>(std::move(patches[i]), std::move(out));
  }
  return out;
}

Result<void> Differ::add(const Item& item) {
  if (item.key <= last_key_) return fail(ErrorCode::corrupt, "a node sent keys out of order");
  last_key_ = item.key;
  tally_.add(item);
  const auto is_same = [&item](const std::optional<Item>& old) {
    return old && old->key == item.key && old->value == item.value;
  };
  if (!is_same(base_.current())) {
    if (auto written = write_kept(); !written) return written;
    if (!is_same(base_.seek(item.key))) return patch_.add({.key = item.key, .value = item.value});
  }
  if (kept_++ == 0) kept_from_ = item.key;
  base_.advance();
  return {};
}

Result<void> Differ::write_kept() {
  if (kept_ == 0) return {};
  return patch_.add({.kept = std::exchange(kept_, 0), .key = kept_from_});
}

Result<Tally> Differ::finish() {
  auto done = base_.status();
  if (done) done = write_kept();
  if (done) done = patch_.flush();
  if (!done) return std::unexpected(done.error());
  return tally_;
}

}  // namespace coterie::backup
