#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "node/ports/redis/commands/arguments.h"
#include "node/ports/redis/commands/command.h"
#include "redis_formats/stream_records.h"

namespace coterie::redis {

/// The ids from `first` through `last`.
struct IdRange {
  StreamId first = {};
  StreamId last = StreamId::max();
};

/// The consumers of one group, and the entries that they have received but not acknowledged.
class ConsumerGroup {
 public:
  using Progress = streams::Progress;
  using Consumer = streams::Consumer;
  using Pending = streams::Pending;

  ConsumerGroup(Elements elements, BytesView name) : elements_(std::move(elements)), name_(name) {}

  [[nodiscard]] BytesView name() const { return name_; }
  [[nodiscard]] Progress progress() const;
  /// Creates the group if it does not exist.
  void set_progress(const Progress& progress);
  void destroy();

  [[nodiscard]] std::optional<Consumer> consumer(BytesView name) const;
  [[nodiscard]] std::size_t consumer_count() const;
  [[nodiscard]] std::vector<Consumer> consumers() const;
  void put(const Consumer& consumer);
  /// Removes a consumer with its pending entries, and returns their number.
  std::size_t remove_consumer(BytesView name);

  [[nodiscard]] std::optional<Pending> pending(StreamId id) const;
  /// Returns the places of the pending entries of one consumer, or of all. They are valid for
  /// pending_at() until the next write.
  [[nodiscard]] Slice pending_in(IdRange ids, std::optional<BytesView> consumer = {}) const;
  [[nodiscard]] Pending pending_at(std::size_t place) const;
  /// Returns the first `most` pending entries at these places.
  [[nodiscard]] std::vector<Pending> pending_list(Slice places, std::size_t most) const;
  void put(const Pending& pending);
  /// Returns false if the entry was not pending.
  bool acknowledge(StreamId id);

 private:
  [[nodiscard]] Pending pending_of(const Elements::Element& element) const;
  [[nodiscard]] Bytes prefix(char mark) const;
  [[nodiscard]] Bytes prefix_of_held(BytesView consumer) const;

  Elements elements_;
  BytesView name_;
};

/// A Redis stream (docs/reference/storage-formats.md, Redis data). Its first element holds its
/// State, so the key stays when the last entry is removed.
class Stream {
 public:
  using State = streams::State;
  struct Entry {
    StreamId id = {};
    std::vector<BytesView> fields = {};  ///< names and values in turn
  };

  explicit Stream(Elements elements) : elements_(std::move(elements)) {}
  /// Returns nullopt if the key holds another type, or if the command has already failed.
  [[nodiscard]] static std::optional<Stream> open(Invocation& call, BytesView key) {
    return std::optional<Stream>(call.open(key, Type::stream));
  }

  [[nodiscard]] bool exists() const { return !elements_.empty(); }
  [[nodiscard]] State state() const;
  /// Creates the stream if it does not exist.
  void set_state(const State& state);

  [[nodiscard]] std::size_t size(IdRange ids = {}) const;
  [[nodiscard]] bool holds(StreamId id) const;
  [[nodiscard]] std::optional<Entry> find(StreamId id) const;
  /// Returns up to `most` entries, beginning at the end `from` of the range.
  [[nodiscard]] std::vector<Entry> read(IdRange ids, std::size_t most, End from = End::front) const;
  /// Returns the id of the first entry, or 0-0 if there is none.
  [[nodiscard]] StreamId first_id() const;
  void put(StreamId id, Words fields);
  bool remove(StreamId id);
  void remove_first(std::size_t count);

  [[nodiscard]] std::optional<ConsumerGroup> group(BytesView name) const;
  [[nodiscard]] std::size_t group_count() const;
  [[nodiscard]] std::vector<ConsumerGroup> groups() const;
  /// The stream must exist.
  ConsumerGroup add_group(BytesView name, const ConsumerGroup::Progress& progress);

  /// Returns true if XDEL may have removed an entry with this id or a higher one.
  [[nodiscard]] bool has_gaps_from(StreamId id) const;
  /// Returns how many entries were ever added up to `id`, or -1 if deletes hide that.
  [[nodiscard]] std::int64_t added_through(StreamId id) const;

 private:
  Elements elements_;
};

/// Notes that a consumer of the stream at `key` is active now. Creates the consumer if it is new.
void meet_consumer(Invocation& call, BytesView key, ConsumerGroup& group, BytesView name);

}  // namespace coterie::redis
