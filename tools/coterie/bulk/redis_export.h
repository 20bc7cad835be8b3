#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/client.h"
#include "client/requests.h"
#include "client/results.h"
#include "redis_formats/records.h"
#include "tools/coterie/files/file_record.h"
#include "tools/coterie/files/redis_lines.h"

namespace coterie::tool {

/// Turns the records that hold Redis data into Redis keys and their values.
///
/// | type | sort key | value |
/// |---|---|---|
/// | string | | the text |
/// | list | the index | the element |
/// | set | | the member |
/// | hash | the field | its value |
/// | sorted set | the member | its score |
/// | stream | the id, if the element is an entry | the stored element in base64 |
class RedisDecoder {
 public:
  using Take = std::function<void(const FileRecord&, redis::Type)>;

  explicit RedisDecoder(Take take) : take_(std::move(take)) {}

  /// Leaves out all other keys from now on.
  void only(Bytes key) { only_ = std::move(key); }
  /// Passes the Redis data of a page to `take`, and removes it from the page. The pages of one
  /// range must come in order.
  void extract(const client::Range& range, client::ScanPage& page);
  /// Reads the strings in chunks that extract() has met, and passes them to `take`. The pages of a
  /// scan could mix two values of such a string. This waits for answers, so no callback may call
  /// it.
  [[nodiscard]] Result<void> read_chunked_strings(client::Client& client,
                                                  const std::string& bucket);

 private:
  struct Collection {
    Bytes key;
    RedisPlace place;
    std::uint64_t expires_ms = 0;
    std::uint64_t next_index = 0;
    std::optional<redis::ExpiringFields> fields = {};
  };
  /// The collections of one register, by their ids.
  using Collections = std::map<std::uint64_t, Collection>;
  /// Only registers in which a Redis key was seen have an entry.
  using Registers = std::map<Bytes, Collections>;

  /// Returns false if the record is no Redis data.
  bool decode(const client::ScanRecord& record, Registers& registers);
  void take_element(Collection& collection, BytesView element_key, const Bytes& value);
  void take_field(const Collection& hash, BytesView element_key, BytesView value);

  Take take_;
  std::optional<Bytes> only_;
  std::vector<std::pair<Bytes, Bytes>> chunked_;  // partition keys and names of unread strings
  Registers unfinished_;  // registers that are being read by scans of their own
};

}  // namespace coterie::tool
