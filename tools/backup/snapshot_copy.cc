#include "tools/backup/snapshot_copy.h"

#include "tools/backup/register_copy.h"
#include "tools/backup/snapshot_registers.h"

namespace coterie::backup {
namespace {

class SnapshotSource final : public CopySource {
 public:
  SnapshotSource(Snapshot& snapshot, ClusterCopy& copy, const ItemSink& sink)
      : snapshot_(snapshot), copy_(copy), sink_(sink), buckets_(snapshot.buckets()) {}

  Result<Copied> run() {
    const auto generation = copy_pages(*this, copy_, sink_);
    if (!generation) return std::unexpected(generation.error());
    if (auto whole = registers_.check_whole(); !whole) return std::unexpected(whole.error());
    return Copied{.generation = *generation, .moved_bytes = moved_bytes_};
  }

  std::uint32_t partitions() const override { return snapshot_.epoch().partitions(); }
  const std::vector<Bucket>& buckets() const override { return buckets_; }

  Result<Bytes> scan(PartitionId partition, const wire::BackupScan& scan) override {
    copy_.progress(share_before(scan.from));
    const auto body = ask({.partition = partition, .arguments = wire::encode(scan)});
    const auto reply = read_reply_in(body);
    if (!reply) return std::unexpected(reply.error());
    return Bytes(reply->result);
  }

  Result<void> add_register(BytesView key, Items& known) override {
    wire::ChangesRead read = first_read(key, known);
    Bytes from;
    do {
      copy_.progress(share_before(key));
      copy_.pace.wait();
      read.from = from;
      const auto bytes = registers_.read(key, read);
      const auto reply =
          bytes ? wire::decode_changes_reply(*bytes) : std::unexpected(bytes.error());
      if (!reply) return std::unexpected(reply.error());
      copy_.pace.count(bytes->size());
      if (reply->head.records == 0) break;
      auto done = from.empty() ? sink_({key, wire::encode(reply->head)}) : Result<void>();
      if (done) done = add_records(key, reply->patch, known);
      if (!done) return done;
      from = reply->next;
    } while (!from.empty());
    return {};
  }

 private:
  Result<Bytes> ask(wire::SnapshotRead request) {
    if (!request.key.empty()) {
      request.partition = snapshot_.epoch().partition(Token{ByteReader(request.key).u64_sorted()});
    }
    copy_.pace.count(request.writes.size());
    auto body = snapshot_.read(request);
    const auto reply = read_reply_in(body);
    if (reply)
      moved_bytes_ += request.arguments.size() + request.writes.size() + reply->result.size();
    return body;
  }

  Result<void> add_records(BytesView key, BytesView patch, Items& known) {
    Result<void> done;
    for (ByteReader steps(patch); done && steps.left() > 0;) {
      const wire::PatchStep step = wire::read_step(steps);
      if (!steps.ok()) return fail(ErrorCode::corrupt, "a node sent a malformed step");
      const Bytes first = record_key(key, step.key);
      if (step.kept == 0) done = sink_({first, step.value});
      for (std::uint64_t i = 0; done && i < step.kept; ++i) {
        const auto item = known.seek(first);
        if (!item || !item->key.starts_with(key)) {
          return fail(ErrorCode::corrupt, "a partition key does not match the backup before");
        }
        done = sink_(*item);
        known.advance();
      }
    }
    return done;
  }

  Snapshot& snapshot_;
  ClusterCopy& copy_;
  const ItemSink& sink_;
  const std::vector<Bucket> buckets_;
  SnapshotRegisters registers_{std::bind_front(&SnapshotSource::ask, this)};
  std::uint64_t moved_bytes_ = 0;
};

}  // namespace

Result<Copied> copy_snapshot(Snapshot& snapshot, ClusterCopy copy, const ItemSink& sink) {
  return SnapshotSource(snapshot, copy, sink).run();
}

}  // namespace coterie::backup
