#pragma once

#include <cstdint>
#include <vector>

#include "base/bytes.h"
#include "base/codec.h"
#include "base/ids.h"

/// The field `copies` of SnapshotStep and its reply.
namespace coterie::wire {

struct SnapshotCopy {
  NodeId node;
  PartitionId partition;
};

// A list of copies travels as bytes, because it can have more entries than a frame may have tables.
inline void append_copy(Bytes& list, const SnapshotCopy& copy) {
  ByteWriter writer(list);
  writer.u64(copy.node.high);
  writer.u64(copy.node.low);
  writer.u32(copy.partition.value);
}
[[nodiscard]] inline std::vector<SnapshotCopy> read_copies(BytesView list) {
  std::vector<SnapshotCopy> out(list.size() / (sizeof(NodeId) + sizeof(std::uint32_t)));
  ByteReader reader(list);
  for (SnapshotCopy& copy : out) copy = {{reader.u64(), reader.u64()}, PartitionId{reader.u32()}};
  return out;
}

}  // namespace coterie::wire
