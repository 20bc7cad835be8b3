#pragma once

#include <cstdint>
#include <functional>

#include "base/error.h"
#include "base/wire/messages_registers.h"

namespace coterie::redis {

/// Sends requests to the owners of the data, and retries them after transient errors. An apply() is
/// executed at most once. Each callback is called once, asynchronously, unless the shard stops
/// first. The BytesViews in an answer are valid only during the callback.
class Requests {
 public:
  template <class Answer>
  using Then = std::move_only_function<void(const Result<Answer>&)>;

  /// A call of a register function; see wire::Apply.
  struct Call {
    BucketId bucket;
    Bytes partition_key;
    Bytes arguments;
    bool only_reads = false;
    std::uint64_t until_revision = 0;
    BytesView function = "redis";  ///< not copied, so it must point to a string constant
  };

  virtual ~Requests() = default;
  virtual void apply(Call call, Then<wire::ApplyReply> then) = 0;
  // These functions copy their request argument. put() also assigns a request id.
  virtual void get(const wire::Get& get, Then<wire::GetReply> then) = 0;
  virtual void put(const wire::Put& put, Then<wire::PutReply> then) = 0;
  virtual void scan(const wire::Scan& scan, Then<wire::ScanReply> then) = 0;
};

}  // namespace coterie::redis
