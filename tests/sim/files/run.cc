#include "tests/sim/files/run.h"

#include <algorithm>
#include <array>
#include <memory>
#include <utility>

#include "node/s3/index/function.h"
#include "storage/records/key.h"
#include "storage/records/record.h"
#include "tests/sim/shuffled_owners.h"

namespace coterie::sim {
namespace {

/// After the last fault, the cluster has this long to become whole and to finish its change.
constexpr Duration rest_bound = 180s;
/// After that, the collector and the sweep have this long to erase all garbage.
constexpr Duration garbage_bound = 120s;
constexpr Duration garbage_look = 4s;

/// Chooses all faults except two sorts. Those that destroy data could make the index lose changes.
/// A node of an older version could not serve files.
Nemesis::Selection strikes() {
  Nemesis::Selection selection{.only = {}, .without = {FaultKind::older_version}};
  for (std::size_t i = 0; i < fault_kinds; ++i) {
    const auto kind = static_cast<FaultKind>(i);
    if (is_destructive(kind)) selection.without.insert(kind);
  }
  return selection;
}

void propose(SimNode& node, const EpochContents& next) {
  if (auto epoch = Epoch::make(next)) {
    node.propose(std::make_shared<const Epoch>(*std::move(epoch)), [](const Result<void>&) {});
  }
}

}  // namespace

FileRun::FileRun(std::uint64_t seed)
    : random_(seed ^ 0x66696c65), cluster_(seed, draw_cluster(seed)) {
  s3::StoreOptions options{.block_bytes = 64,
                           .reserved_bytes = 256,
                           .upload_renewal = 1s,
                           .upload_silence = 3s,
                           .sweep_delay = 2s,
                           .sweep_interval = 5s};
  options.garbage_wait = random_.chance(0.5) ? 0s : draw(random_, 0s, 3s);
  files_.emplace(FileJournal(cluster_.world()), options, random_.fork());
  files_->think_most = draw(random_, 100ms, 1500ms);
  nemesis_.emplace(cluster_, history_, strikes());
}

/// Stops the nodes first, because their servers use `files_`.
FileRun::~FileRun() {
  cluster_.story().listen({});
  for (const auto& node : cluster_.nodes()) {
    if (node->is_up()) node->crash(Crash::process);
  }
}

Cluster::Settings FileRun::draw_cluster(std::uint64_t seed) {
  static const std::array functions = {s3::index_function()};
  Cluster::Settings settings{.client_hosts = 0, .partitions = 16, .shards = {1, 2, 1}};
  settings.nodes = static_cast<std::size_t>(3 + random_.below(3));
  settings.has_cold_reads = random_.chance(0.3);
  settings.anti_entropy.interval_s = 5;
  settings.vary_values(seed);
  settings.draw_checkpoints(random_);
  settings.port = {.functions = functions,
                   .make_server = [this](Shard& shard, Timers& timers, Log& log) {
                     return std::make_unique<FileServer>(*files_, shard, timers, log);
                   }};
  return settings;
}

std::optional<Violation> FileRun::run(const Story::Line& listen) {
  cluster_.story().listen(listen);
  const auto violation = play();
  files_->journal.tally["blocks collected"] += files_->ledger.status().collected_blocks;
  files_->journal.tally["blocks swept"] += files_->ledger.status().swept_blocks;
  return files_->journal.violation() ? files_->journal.violation() : violation;
}

std::optional<Violation> FileRun::play() {
  auto& world = cluster_.world();
  for (const auto& node : cluster_.nodes()) check(node->start().has_value(), "a new node starts");
  if (!create_store()) return Violation{"progress", "the file store is not created"};
  nemesis_->start();
  for (int second = 0; second < 30; ++second) {
    if (random_.chance(0.1)) change_owners();
    world.run_for(1s);
  }
  files_->are_users_busy = false;
  nemesis_->heal();
  if (!world.run_until([this] { return is_at_rest(); }, rest_bound)) {
    return Violation{"progress", "the healed cluster does not come to rest"};
  }
  files_->journal.tally["faults"] += nemesis_->strikes().size();
  for (const Instant end = world.now() + garbage_bound;; world.run_for(garbage_look)) {
    auto bad = is_at_rest() ? check_nothing_left() : Violation{"progress", "a node is away"};
    if (!bad) return read_all();
    if (world.now() >= end) return bad;
  }
}

bool FileRun::create_store() {
  auto& world = cluster_.world();
  if (!world.run_until([this] { return cluster_.is_whole(); }, rest_bound)) return false;
  SimNode& node = *cluster_.nodes().front();
  EpochContents next = transition::following(*node.view()->epoch);
  check(create_file_store(next).has_value(), "a new cluster has no file store");
  propose(node, next);
  if (!world.run_until([&] { return file_store_in(*node.view()->epoch).has_value(); }, 10s)) {
    return false;
  }
  ids_ = *file_store_in(*node.view()->epoch);
  return true;
}

void FileRun::change_owners() {
  SimNode& node = *cluster_.nodes()[random_.below(cluster_.nodes().size())];
  if (cluster_.nodes().size() == cluster_.replicas() || !node.is_ready()) return;
  const auto epoch = node.view()->epoch;
  if (!epoch->changes().empty()) return;
  ++files_->journal.tally["changes of owners proposed"];
  propose(node, with_shuffled_owners(*epoch, {}, random_));
}

bool FileRun::is_at_rest() {
  const auto is_stable = [](const auto& node) { return node->view()->epoch->changes().empty(); };
  const auto is_idle = [](FileServer* server) {
    return std::ranges::all_of(server->users(), &FileUser::is_idle);
  };
  return std::ranges::all_of(files_->servers, is_idle) && cluster_.is_whole() &&
         std::ranges::all_of(cluster_.nodes(), is_stable);
}

template <class Call>
s3::Outcome<s3::ReplyTo<Call>> FileRun::ask(const std::string& bucket, const Call& call) {
  const auto reply = std::make_shared<std::optional<s3::Outcome<s3::ReplyTo<Call>>>>();
  s3::BucketClient(files_->servers.front()->parts(), ids_, bucket).call(call, [reply](auto got) {
    *reply = std::move(got);
  });
  cluster_.world().run_until([&reply] { return reply->has_value(); }, rest_bound);
  return reply->value_or(s3::refusal(s3::Fault::service_unavailable));
}

/// Reads each object through each shard. A stale or wrong result is recorded in the journal.
std::optional<Violation> FileRun::read_all() {
  const std::uint64_t failed = files_->journal.tally["reads failed"];
  for (const char* bucket : file_buckets) {
    for (const char* name : file_names) {
      for (FileServer* server : files_->servers) server->users().front().read(ids_, bucket, name);
      if (!cluster_.world().run_until([this] { return is_at_rest(); }, rest_bound) ||
          files_->journal.tally["reads failed"] != failed) {
        return Violation{"progress", "the healed cluster does not answer a read"};
      }
    }
  }
  return std::nullopt;
}

std::optional<Violation> FileRun::check_nothing_left() {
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
std::optional<s3::Sizes> FileRun::add_visible_blocks(const std::string& bucket,
                                                     std::set<Bytes>& blocks) {
  const auto unfinished = ask(bucket, s3::List{.is_of_multiparts = true, .most = limits::s3_page});
  if (!unfinished) return std::nullopt;
  for (const auto& entry : unfinished->entries) {
    (void)ask(bucket, s3::AbortMultipart{entry.name, entry.multipart});
  }
  s3::Sizes sizes;
  const std::size_t block_bytes = files_->options.block_bytes;
  for (const char* name : file_names) {
    const auto found = ask(bucket, s3::Read{.name = name, .want = s3::Read::Want::bytes});
    if (!found) continue;
    ++sizes.objects;
    sizes.bytes += found->bytes;
    for (const s3::Extent& extent : found->extents) {
      for (std::uint64_t number = 0; number * block_bytes < extent.bytes; ++number) {
        blocks.insert(s3::BlockName{bucket, extent.upload, number}.key());
      }
    }
  }
  return sizes;
}

/// Returns the keys of the blocks that any node has and that are not erased there.
std::set<Bytes> FileRun::stored_blocks() {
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
  for (const auto& node : cluster_.nodes()) {
    for (std::uint32_t shard = 0; node->is_ready() && shard < node->shards(); ++shard) {
      check(node->store(PartitionId{shard}).scan(Space::records, {}, {}, visit).has_value(),
            "a store is read");
    }
  }
  return blocks;
}

}  // namespace coterie::sim
