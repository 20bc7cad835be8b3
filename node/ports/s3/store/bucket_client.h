#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "base/env/clock.h"
#include "base/env/timers.h"
#include "base/limits/s3_limits.h"
#include "base/wire/file_index.h"
#include "node/common/ring_view.h"
#include "node/ports/s3/index/calls.h"
#include "node/service/local_client.h"
#include "ring/file_store.h"

namespace coterie::s3 {

/// Only the simulator changes these, apart from `garbage_wait`.
struct StoreOptions {
  std::size_t block_bytes = limits::s3_block_bytes;
  std::uint64_t reserved_bytes = limits::s3_reserved_bytes;
  Duration upload_renewal = limits::s3_upload_renewal;
  Duration upload_silence = limits::s3_upload_silence;
  Duration garbage_wait = limits::s3_garbage_wait_default;
  Duration sweep_delay = limits::s3_sweep_delay;
  Duration sweep_interval = limits::s3_sweep_interval;
};

/// What the parts of the file store need from their shard. It must outlive them.
struct StoreParts {
  service::LocalClient& requests;
  const Clock& clock;
  Timers& timers;
  StoreOptions options = {};
};

/// Returns Asker::confirmed_ms. A single node has only its own clock.
[[nodiscard]] std::uint64_t confirmed_ms(const RingView& view, const Clock& clock);

struct BlockName {
  std::string bucket;
  UploadId upload;
  std::uint64_t number = 0;

  /// Returns the partition key: "bucket/upload/number", with the upload in hexadecimal digits.
  [[nodiscard]] Bytes key() const;
  [[nodiscard]] static std::optional<BlockName> of_key(BytesView key);
};

/// Reaches the index and the blocks of one S3 bucket. It keeps the ids of the file store's buckets,
/// so work that began before a restore cannot touch what was restored. Each callback is called once
/// and asynchronously, unless the shard stops first.
class BucketClient {
 public:
  template <class T>
  using Then = std::move_only_function<void(Outcome<T>)>;

  BucketClient(const StoreParts& parts, FileStore ids, std::string name)
      : parts_(&parts), ids_(ids), name_(std::move(name)) {}

  [[nodiscard]] const StoreParts& parts() const { return *parts_; }
  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] BucketClient other(std::string name) const {
    return {*parts_, ids_, std::move(name)};
  }
  [[nodiscard]] BucketClient catalog() const { return other(std::string(catalog_key)); }

  template <class Call, class Callback>
  void call(const Call& call, Callback then, const std::optional<Asker>& asker = {}) const {
    apply(arguments_of(call, asker), Call::Is::use, Call::Is::reach,
          [kept = std::move(then)](const Result<wire::ApplyReply>& reply) mutable {
            kept(reply ? reply_in<ReplyTo<Call>>(reply->result)
                       : std::unexpected(failure_of(reply.error())));
          });
  }

  void put_block(const UploadId& upload, std::uint64_t number, BytesView data,
                 Then<Done> then) const;
  /// The bytes are valid only during the callback. A block that does not exist has none.
  void get_block(const UploadId& upload, std::uint64_t number, Then<BytesView> then) const;
  void erase_block(const UploadId& upload, std::uint64_t number, Then<Done> then) const;

 private:
  void apply(Bytes arguments, Use use, Reach reach,
             service::LocalClient::Then<wire::ApplyReply> then) const;
  void write(const BlockName& block, std::optional<BytesView> data, Then<Done> then) const;

  const StoreParts* parts_;
  FileStore ids_;
  std::string name_;
};

}  // namespace coterie::s3
