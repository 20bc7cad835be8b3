#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "client/feed/register_events.h"
#include "client/feed/work.h"

namespace coterie::client::feed {

/// Remembers to which Redis key the elements with an object number belong. A register has no index
/// for that, so a miss costs a scan of its heads.
struct KnownCollections {
  std::map<std::uint64_t, Bytes> keys;
  bool is_complete = false;  ///< true once all heads were scanned
  std::size_t scanned = 0;   ///< the size of `keys` after that scan
};

/// Reads records of one register, one request after the other, and delivers their events.
class RegisterRead {
 public:
  struct Task {
    Bytes partition_key;
    /// The sort keys to read, each with the flags of its notes.
    std::map<Bytes, std::uint8_t> names = {};
    bool reads_all = false;
    Work::Route route;
  };

  RegisterRead(Work& work, KnownCollections& known, Task task);

  /// Sends the next request. Call this whenever is_due() and the events have room.
  void step();
  [[nodiscard]] bool is_due() const {
    return !is_asking_ && !result_ && work_.now() >= tries_.next;
  }
  /// Once the read has ended: the register's revision at its beginning, or an error.
  [[nodiscard]] const std::optional<Result<std::uint64_t>>& result() const { return result_; }

  /// Delivers a record of a register that is read as a whole, in the order of the sort keys.
  void take_in_order(BytesView sort_key, const wire::StepResult& record);
  /// Returns true if take_in_order() has left strings to step(), because they lie in chunks.
  [[nodiscard]] bool has_strings_left() const { return !strings_.empty(); }

 private:
  /// A range of sort keys that is still to be read.
  struct Span {
    enum class For : std::uint8_t { everything, heads, elements };
    For purpose = For::everything;
    Bytes from = {};
    Bytes to = {};
    Collection collection = {};
    /// Later elements may belong to another collection. They have notes of their own.
    std::uint64_t through_revision = 0;
  };
  /// A string whose chunks are still to be read.
  struct ChunkedString {
    Bytes sort_key;
    std::uint8_t flags = 0;  ///< those of its notes
    std::uint64_t object = 0;
    std::size_t length = 0;
  };
  /// The sort keys for one request.
  struct Names {
    std::vector<Bytes> names;
    std::size_t bytes = 0;

    void add(Bytes name) { bytes += names.emplace_back(std::move(name)).size(); }
  };
  using Records = std::vector<wire::StepResult>;

  [[nodiscard]] bool has_room(const Names& batch) const {
    return batch.names.size() < batch_records_ && batch.bytes < limits::scan_page_bytes;
  }
  void ask(BytesView function, const Bytes& arguments,
           std::move_only_function<Result<void>(const wire::ApplyReply&)> take);
  void read_names(std::vector<Bytes> names,
                  std::move_only_function<void(const std::vector<Bytes>&, const Records&,
                                               std::uint64_t revision)>
                      take);
  void read_span();
  void read_heads();
  void read_elements();
  void take_elements(const std::vector<Bytes>& read, const Records& records);
  void read_string();
  void take_string(const Records& records, std::uint64_t revision);
  void take_head(const Bytes& sort_key, std::uint8_t flags, const wire::StepResult& record,
                 std::uint64_t revision);
  void deliver(std::optional<FeedEvent> event, bool may_repeat = false);

  Work& work_;
  KnownCollections& known_;
  Task task_;
  bool is_redis_;
  std::map<Bytes, std::uint8_t> elements_;
  std::deque<Span> spans_;
  std::deque<ChunkedString> strings_;
  std::map<std::uint64_t, Collection> collections_;  // those that take_in_order() has met
  std::size_t batch_records_ = limits::feed_register_records;
  std::optional<std::uint64_t> first_revision_;
  bool is_asking_ = false;
  Tries tries_;
  std::optional<Result<std::uint64_t>> result_;
};

}  // namespace coterie::client::feed
