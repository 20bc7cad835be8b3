#include "tests/sim/files/activity.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/wire/file_index.h"
#include "storage/records/key.h"
#include "storage/records/record.h"

namespace coterie::sim {
namespace {

constexpr Duration answer_bound = 180s;
/// In the healed cluster, the collector and the sweep have this long to erase all garbage.
constexpr Duration garbage_bound = 120s;
constexpr Duration garbage_look = 4s;

s3::StoreOptions draw_store_options(Random& random) {
  s3::StoreOptions options{.block_bytes = 64,
                           .reserved_bytes = 256,
                           .upload_renewal = 1s,
                           .upload_silence = 3s,
                           .sweep_delay = 2s,
                           .sweep_interval = 5s};
  options.garbage_wait = random.chance(0.5) ? 0s : draw(random, 0s, 3s);
  return options;
}

}  // namespace

FileActivity::FileActivity(Scene& scene)
    : scene_(scene),
      files_{FileJournal(scene.cluster.world()), draw_store_options(scene.random),
             scene.random.fork()} {
  files_.think_most = draw(scene.random, 100ms, 1500ms) * scene.recipe.leisure;
}

void FileActivity::serve(Shard& shard, Timers& timers, Log& log) {
  shard.add(std::make_unique<FileServer>(files_, shard, timers, log));
}

void FileActivity::prepare() {
  scene_.amend([](EpochContents& next) {
    check(create_file_store(next).has_value(), "a new cluster has no file store");
  });
  ids_ = file_store_in(scene_.epoch()).value_or(FileStore());
}

void FileActivity::stop() {
  files_.are_users_busy = false;
  scene_.report(files_.journal.violation());
}

bool FileActivity::is_idle() const {
  return std::ranges::all_of(files_.servers, [](FileServer* server) {
    return std::ranges::all_of(server->users(), &FileUser::is_idle);
  });
}

void FileActivity::judge() {
  const auto bad = check_store();
  scene_.report(files_.journal.violation());
  scene_.report(bad);
  for (const auto& [what, count] : files_.journal.tally) scene_.tally[what] += count;
  scene_.tally["blocks collected"] += files_.ledger.status().collected_blocks;
  scene_.tally["blocks swept"] += files_.ledger.status().swept_blocks;
}

std::optional<Violation> FileActivity::check_store() {
  for (const Instant end = scene_.now() + garbage_bound;; scene_.run_for(garbage_look)) {
    auto bad = scene_.are_alike() ? check_nothing_left() : Violation{"progress", "a node is away"};
    if (!bad) return read_all();
    if (scene_.now() >= end) return bad;
  }
}

std::vector<FileServer*> FileActivity::servers_of_members() const {
  auto servers = files_.servers;
  std::erase_if(servers, [this](const FileServer* server) {
    return scene_.epoch().member(server->node()) == nullptr;
  });
  return servers;
}

template <class Call>
s3::Outcome<s3::ReplyTo<Call>> FileActivity::ask(const std::string& bucket, const Call& call) {
  const auto reply = std::make_shared<std::optional<s3::Outcome<s3::ReplyTo<Call>>>>();
  s3::BucketClient(servers_of_members().front()->parts(), ids_, bucket)
      .call(call, [reply](auto got) { *reply = std::move(got); });
  scene_.run_until([&reply] { return reply->has_value(); }, answer_bound);
  return reply->value_or(s3::refusal(s3::Fault::service_unavailable));
}

/// Reads each object through each shard. A stale or wrong result is recorded in the journal.
std::optional<Violation> FileActivity::read_all() {
  for (const auto& [path, versions] : files_.journal.locked) {
    const auto [bucket, name] = cut_at(path, '/');
    for (const auto& [id, write] : versions) {
      const auto found = ask(Bytes(bucket), s3::Read{.name = Bytes(name), .version = id});
      ++scene_.tally["locked versions"];
      if (found && found->object.stamp.md5 == std::to_string(write)) continue;
      return Violation{"locked", "a locked version of " + path + " is gone"};
    }
  }
  const std::uint64_t failed = files_.journal.tally["reads failed"];
  for (const char* bucket : file_buckets) {
    for (const char* name : file_names) {
      for (FileServer* server : servers_of_members())
        server->users().front().read(ids_, bucket, name);
      if (!scene_.run_until([this] { return is_idle(); }, answer_bound) ||
          files_.journal.tally["reads failed"] != failed) {
        return Violation{"progress", "the healed cluster does not answer a read"};
      }
    }
  }
  return std::nullopt;
}

std::optional<Violation> FileActivity::check_nothing_left() {
  std::set<Bytes> visible;
  std::vector<std::pair<std::string, s3::Sizes>> expected;
  for (const char* bucket : file_buckets) {
    if (const auto sizes = add_visible_blocks(bucket, visible)) {
      expected.emplace_back(bucket, *sizes);
    }
  }
  const std::set<Bytes> stored = stored_blocks();
  for (const Bytes& block : visible) {
    if (!stored.contains(block)) return Violation{"whole", "no node has the block " + block};
  }
  for (const Bytes& block : stored) {
    if (!visible.contains(block)) return Violation{"no garbage", "the block " + block + " stays"};
  }
  std::vector<std::pair<std::string, s3::Sizes>> listed;
  const auto catalog = ask(std::string(catalog_key), s3::ReadCatalog{}).value_or(s3::Catalog());
  for (const auto& [name, head] : catalog.buckets) listed.emplace_back(name, head.sizes);
  if (std::ranges::is_permutation(listed, expected)) return std::nullopt;
  return Violation{"catalog", "the catalog has other buckets or sizes than the indexes"};
}

/// Aborts the bucket's multipart uploads, and adds the keys of its objects' blocks. Returns nullopt
/// if the bucket does not exist.
std::optional<s3::Sizes> FileActivity::add_visible_blocks(const std::string& bucket,
                                                          std::set<Bytes>& blocks) {
  const auto unfinished = ask(bucket, s3::List{.is_of_multiparts = true, .most = limits::s3_page});
  if (!unfinished) return std::nullopt;
  for (const auto& entry : unfinished->entries) {
    (void)ask(bucket, s3::AbortMultipart{entry.name, entry.multipart});
  }
  s3::Sizes sizes;
  const std::size_t block_bytes = files_.options.block_bytes;
  const auto all = ask(bucket, s3::List{.most = limits::s3_page, .is_of_versions = true});
  for (const auto& entry : all.value_or(s3::Listing()).entries) {
    const bool is_current = entry.version.replaced_ms == 0 && !entry.version.is_marker;
    ++(is_current ? sizes.objects : sizes.old_versions);
    (is_current ? sizes.bytes : sizes.old_bytes) += entry.stamp.bytes;
    const auto found = ask(
        bucket,
        s3::Read{.name = entry.name, .want = s3::Read::Want::bytes, .version = entry.version.id()});
    if (!found) continue;
    for (const s3::Extent& extent : found->extents) {
      for (std::uint64_t number = 0; number * block_bytes < extent.bytes; ++number) {
        blocks.insert(s3::BlockName{bucket, extent.upload, number}.key());
      }
    }
  }
  return sizes;
}

/// Returns the keys of the blocks that any node has and that are not erased there.
std::set<Bytes> FileActivity::stored_blocks() {
  std::set<Bytes> blocks;
  const auto visit = [&](BytesView key, BytesView value) {
    const auto parts = decode_key(key);
    if (parts->bucket != ids_.blocks) return true;
    const auto record = decode_record(key, value);
    if (!std::ranges::all_of(record->siblings, &Sibling::is_delete)) {
      blocks.emplace(parts->partition_key);
    }
    return true;
  };
  for (const SimNode* node : scene_.members()) {
    for (std::uint32_t shard = 0; node->is_ready() && shard < node->shards(); ++shard) {
      check(node->store(PartitionId{shard}).scan(Space::records, {}, {}, visit).has_value(),
            "a store is read");
    }
  }
  return blocks;
}

}  // namespace coterie::sim
