#include "ring/file_store.h"

#include <algorithm>
#include <string>

#include "ring/bucket_entries.h"

namespace coterie {

std::optional<FileStore> file_store_in(const Epoch& epoch) {
  const Bucket* index = epoch.bucket(file_index_name);
  const Bucket* blocks = epoch.bucket(file_blocks_name);
  if (index == nullptr || blocks == nullptr || !index->holds_files() || !blocks->holds_files()) {
    return std::nullopt;
  }
  return FileStore{index->id, blocks->id};
}

Result<void> check_files_stay_together(std::span<const std::string> names) {
  if (std::ranges::count(names, file_index_name) == std::ranges::count(names, file_blocks_name)) {
    return {};
  }
  return fail(ErrorCode::invalid_argument, "the buckets " + std::string(file_index_name) + " and " +
                                               std::string(file_blocks_name) +
                                               " can be restored only together; name both");
}

Result<void> create_file_store(EpochContents& next) {
  const std::uint32_t majority = next.replicas / 2 + 1;
  Bucket bucket{.name = std::string(file_blocks_name),
                .r = majority,
                .w = majority,
                .resolver = Resolver::lww};
  if (auto made = create_bucket(next, bucket); !made) return made;
  bucket.name = file_index_name;
  bucket.kind = BucketKind::linearizable;
  bucket.resolver = Resolver::siblings;
  next.has_transactions = true;
  return create_bucket(next, bucket);
}

}  // namespace coterie
