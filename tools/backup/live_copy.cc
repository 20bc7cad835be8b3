#include "tools/backup/live_copy.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/env/posix/system.h"
#include "base/limits/s3_limits.h"
#include "base/wire/file_index.h"
#include "client/client.h"
#include "client/core/backup_request.h"
#include "ring/file_store.h"
#include "tools/backup/pace.h"
#include "tools/backup/register_copy.h"

namespace coterie::backup {
namespace {

/// Keeps the file store from erasing garbage. A backup copies the indexes first, and their blocks
/// later. Meanwhile an object may be deleted, but its blocks must stay.
class FileHold {
 public:
  explicit FileHold(client::Client& client)
      : client_(client), sort_key_(catalog_hold_mark + to_hex(random_bits())) {}

  FileHold(const FileHold&) = delete;
  FileHold& operator=(const FileHold&) = delete;
  /// Gives the hold up. If that fails, the hold lapses by itself.
  ~FileHold() {
    (void)apply(
        {client::Change::remove(sort_key_), client::Change::put(Bytes(catalog_spare_key), "")});
  }

  [[nodiscard]] Result<void> take() { return store(client::Condition::none()); }

  /// Fails if the hold has lapsed at any time since take().
  [[nodiscard]] Result<void> renew() { return store(client::Condition::present()); }

  /// Calls renew() if it is time for that.
  [[nodiscard]] Result<void> keep() {
    return std::chrono::steady_clock::now() < due_ ? Result<void>() : renew();
  }

 private:
  [[nodiscard]] Result<void> store(const client::Condition& condition) {
    due_ = std::chrono::steady_clock::now() + limits::s3_hold_time / 10;
    const auto applied = patiently([&] {
      return apply({client::Change::put(sort_key_, "", limits::s3_hold_time).when(condition),
                    client::Change::remove(Bytes(catalog_spare_key))});
    });
    if (!applied) return std::unexpected(applied.error());
    if (applied->is_applied) return {};
    return fail(ErrorCode::refused,
                "the backup stood still for too long, so blocks of its files may have been erased");
  }

  [[nodiscard]] Result<client::Applied> apply(std::vector<client::Change> changes) {
    return client_.apply(
        client::Batch{std::string(file_index_name), Bytes(catalog_key), std::move(changes)});
  }

  client::Client& client_;
  Bytes sort_key_;
  std::chrono::steady_clock::time_point due_;
};

class LiveSource final : public CopySource {
 public:
  LiveSource(LiveCluster cluster, ClusterCopy& copy, const ItemSink& sink)
      : cluster_(std::move(cluster)), copy_(copy), sink_(sink) {}

  Result<Copied> run() {
    if (auto read = read_indexes(); !read) return std::unexpected(read.error());
    const auto generation = copy_pages(*this, copy_, sink_);
    if (!generation) return std::unexpected(generation.error());
    if (auto held = hold_ ? hold_->renew() : Result<void>(); !held)
      return std::unexpected(held.error());
    return Copied{.generation = *generation, .moved_bytes = moved_bytes_};
  }

 private:
  std::uint32_t partitions() const override { return cluster_.client.partitions(); }
  const std::vector<Bucket>& buckets() const override { return cluster_.buckets; }

  Result<Bytes> scan(PartitionId partition, const wire::BackupScan& scan) override {
    // Every request must name a bucket, but for a backup scan any bucket will do: the node always
    // uses the highest R of all buckets.
    auto page = ask(
        {.bucket = buckets().front().name, .partition = partition, .arguments = wire::encode(scan)},
        scan.from);
    if (!page || !page->empty()) return page;
    return fail(ErrorCode::unsupported_version, "a node is too old for backups; upgrade all nodes");
  }

  Result<void> add_register(BytesView key, Items& known) override {
    const auto bucket = std::ranges::find(buckets(), split_key({key, {}}).bucket, &Bucket::id);
    if (bucket == buckets().end()) return fail(ErrorCode::corrupt, "a node sent a wrong key");
    return copy_register(register_copy(bucket->name, key, known), sink_);
  }

  /// Reads the catalog of the file store and each index that it lists. The scans leave them out.
  Result<void> read_indexes() {
    const auto bucket = std::ranges::find(cluster_.buckets, file_index_name, &Bucket::name);
    if (bucket == cluster_.buckets.end() || !bucket->is_linearizable()) return {};
    const BucketId id = bucket->id;
    cluster_.buckets.erase(bucket);
    if (auto taken = hold_.emplace(cluster_.client).take(); !taken) return taken;
    const Bytes catalog = index_key(id, catalog_key);
    if (auto read = read_index(catalog, *patched({})); !read) return read;
    std::set<Bytes> keys;
    auto listed = patched(indexes_.at(catalog).patches)->drain([&](const Item& item) {
      const BytesView name = split_key(item).sort_key;
      if (name.starts_with(catalog_entry_mark)) keys.insert(index_key(id, name.substr(1)));
      return Result<void>();
    });
    const auto known = patched(cluster_.known_patches);
    for (auto key = keys.begin(); listed && key != keys.end(); ++key)
      listed = read_index(*key, *known);
    return listed;
  }

  [[nodiscard]] Bytes index_key(BucketId bucket, BytesView name) const {
    return register_key(client::BackupRequest::token_of(cluster_.client, bucket, name), bucket,
                        name);
  }

  Result<void> read_index(const Bytes& key, Items& known) {
    auto snapshot = read_register(register_copy(std::string(file_index_name), key, known));
    if (!snapshot) return std::unexpected(snapshot.error());
    cluster_.scratch.begin = cluster_.scratch.end = snapshot->patches.back().end;
    indexes_.emplace(key, *std::move(snapshot));
    return {};
  }

  RegisterCopy register_copy(const std::string& bucket, BytesView key, Items& known) {
    const auto read = [this, bucket, key](const wire::ChangesRead& asked) {
      return ask({.bucket = bucket,
                  .partition_key = Bytes(split_key({key, {}}).partition_key),
                  .arguments = wire::encode(asked)},
                 bucket == file_index_name ? "" : key);
    };
    return {
        .key = key, .read = read, .known = known, .scratch = cluster_.scratch, .pace = copy_.pace};
  }

  Result<void> add_before(BytesView end, Token last, Items& known) override {
    for (; !indexes_.empty(); indexes_.erase(indexes_.begin())) {
      const auto& [key, snapshot] = *indexes_.begin();
      if ((!end.empty() && key >= end) || ByteReader(key).u64_sorted() > last.value) break;
      const auto without_holds = [this](const Item& item) {
        const ItemKey parts = split_key(item);
        const bool is_hold =
            parts.partition_key == catalog_key && parts.sort_key.starts_with(catalog_hold_mark);
        return is_hold ? Result<void>() : sink_(item);
      };
      if (auto done = pass_on(key, snapshot, known, without_holds); !done) return done;
    }
    return {};
  }

  Result<Bytes> ask(const client::BackupRequest& request, BytesView key) {
    if (auto held = hold_ ? hold_->keep() : Result<void>(); !held)
      return std::unexpected(held.error());
    auto answer = patiently([&] {
      copy_.progress(share_before(key));
      Result<Bytes> out;
      request.send(cluster_.client, [&out](Result<Bytes> result) { out = std::move(result); });
      cluster_.client.run_until_idle();
      return out;
    });
    if (answer) moved_bytes_ += request.arguments.size() + answer->size();
    return answer;
  }

  LiveCluster cluster_;
  ClusterCopy& copy_;
  const ItemSink& sink_;
  std::uint64_t moved_bytes_ = 0;
  std::optional<FileHold> hold_;
  std::map<Bytes, RegisterSnapshot> indexes_;  // by their keys; they are read, but not passed on
};

}  // namespace

Result<Copied> copy_live(LiveCluster cluster, ClusterCopy copy, const ItemSink& sink) {
  if (cluster.buckets.empty()) return Copied{};
  return LiveSource(std::move(cluster), copy, sink).run();
}

}  // namespace coterie::backup
