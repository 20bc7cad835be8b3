#pragma once

#include <cstdint>
#include <map>
#include <memory>

#include "base/bytes.h"
#include "ring/epoch.h"

namespace coterie {

/// Encodes an epoch for clients. A client of an older release cannot decode what came later, so it
/// gets the epoch without those parts. No client sees the system bucket.
class ClientEpochs {
 public:
  void set(std::shared_ptr<const Epoch> epoch);
  /// Returns the epoch for a client with these feature bits. It is valid until the next set().
  [[nodiscard]] const Bytes& encoded_for(std::uint64_t features);

 private:
  std::shared_ptr<const Epoch> epoch_;
  std::map<std::uint64_t, Bytes> encoded_;  // by the feature bits that matter
};

}  // namespace coterie
