#pragma once

#include "base/codec.h"
#include "base/ids.h"

namespace coterie::redis {

/// A Redis key together with its bucket.
class KeyName {
 public:
  KeyName(BucketId bucket, BytesView key) {
    ByteWriter writer(bytes_);
    writer.u32(bucket.value);
    writer.raw(key);
  }

  [[nodiscard]] BucketId bucket() const { return BucketId{ByteReader(bytes_).u32()}; }
  [[nodiscard]] BytesView key() const { return BytesView(bytes_).substr(sizeof(BucketId)); }
  [[nodiscard]] const Bytes& bytes() const { return bytes_; }
  auto operator<=>(const KeyName&) const = default;

 private:
  Bytes bytes_;
};

}  // namespace coterie::redis
