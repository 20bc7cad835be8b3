#include "storage/engine/failed_disk.h"

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "storage/map_scan.h"

namespace coterie {
namespace failed_disk {

/// Any thread may read this. `why` does not change once `has_begun` is set.
struct Failure {
  std::string why;
  std::atomic<bool> has_begun = false;

  [[nodiscard]] Result<void> outcome() const {
    if (has_begun) return fail(ErrorCode::io, why);
    return {};
  }
};

/// Discards what is written.
class NullFile final : public File {
 public:
  explicit NullFile(const Failure& failure) : failure_(failure) {}

  Result<Bytes> read_at(std::uint64_t, std::size_t) const override { return Bytes(); }
  Result<void> write_at(std::uint64_t, BytesView) override { return failure_.outcome(); }
  Result<void> sync() override { return failure_.outcome(); }
  Result<void> preallocate(std::uint64_t) override { return failure_.outcome(); }
  Result<void> punch(std::uint64_t, std::uint64_t) override { return failure_.outcome(); }
  Result<std::uint64_t> size() const override { return 0; }
  Result<std::uint64_t> names() const override { return 1; }

 private:
  const Failure& failure_;
};

/// Stays empty.
class NullFiles final : public FileSystem {
 public:
  explicit NullFiles(const Failure& failure) : failure_(failure) {}

  Result<std::unique_ptr<File>> open(const std::string& path, Mode mode) override {
    if (mode != Mode::create) return fail(ErrorCode::not_found, path + " does not exist");
    return std::make_unique<NullFile>(failure_);
  }
  Result<void> make_directory(const std::string&) override { return failure_.outcome(); }
  Result<std::vector<std::string>> list(const std::string&) const override { return {}; }
  Result<void> remove(const std::string&) override { return failure_.outcome(); }
  Result<void> rename(const std::string&, const std::string&) override {
    return failure_.outcome();
  }
  Result<void> link(const std::string&, const std::string&) override { return failure_.outcome(); }
  Result<void> sync_directory(const std::string&) override { return failure_.outcome(); }
  Result<std::uint64_t> free_bytes() const override { return UINT64_MAX; }

 private:
  const Failure& failure_;
};

/// Keeps only the `meta` entries that a new store writes while it opens, among them the marks of
/// its damaged partitions. No other thread uses the table until then, so it needs no lock.
class MetaTable final : public Table {
 public:
  explicit MetaTable(const Failure& failure) : failure_(failure) {}

  Result<void> commit(std::span<const Entry> entries, std::optional<LogPosition>) override {
    if (auto works = failure_.outcome(); !works) return works;
    for (const Entry& entry : entries) {
      if (entry.space == Space::meta && entry.value) meta_[Bytes(entry.key)] = *entry.value;
    }
    return {};
  }
  Result<LogPosition> position() const override { return LogPosition{}; }
  Result<std::optional<BytesView>> get(Space space, BytesView key) const override {
    const auto found = meta_.find(key);
    if (space != Space::meta || found == meta_.end()) return std::nullopt;
    return BytesView(found->second);
  }
  Result<std::shared_ptr<const PinnedTable>> pin() const override {
    return fail(ErrorCode::corrupt, "the shard has no table");
  }
  Result<void> scan_in(ScanOrder order, Space space, BytesView from, BytesView to,
                       const Store::Visitor& visit) const override {
    if (space == Space::meta) scan_map(meta_, order, from, to, visit);
    return {};
  }
  Result<void> scan_apart(Space space, BytesView from, BytesView to,
                          const Store::Visitor& visit) const override {
    return scan(space, from, to, visit);
  }
  Result<void> look_up_apart(std::span<const Entry>, const OnFound&) const override {
    return failure_.outcome();
  }
  bool touch(Wanted&, const OnTouched&) const override { return false; }
  void end_read() override {}
  std::uint64_t used_bytes() const override { return 0; }
  std::uint64_t free_bytes() const override { return UINT64_MAX; }

 private:
  const Failure& failure_;
  std::map<Bytes, Bytes, std::less<>> meta_;
};

}  // namespace failed_disk

struct FailedDisk::Parts {
  failed_disk::Failure failure;
  failed_disk::NullFiles files{failure};
  failed_disk::MetaTable table{failure};
};

FailedDisk::FailedDisk() : parts_(std::make_unique<Parts>()) {}
FailedDisk::~FailedDisk() = default;

FileSystem& FailedDisk::files() {
  return parts_->files;
}

Table& FailedDisk::table() {
  return parts_->table;
}

void FailedDisk::fail_with(std::string why) {
  parts_->failure.why = std::move(why);
  parts_->failure.has_begun = true;
}

}  // namespace coterie
