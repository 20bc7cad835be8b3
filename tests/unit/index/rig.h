#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/hash.h"
#include "node/index/index_steps.h"
#include "ring/indexes/definitions.h"
#include "ring/transition/entries.h"
#include "storage/fakes/memory_store.h"
#include "storage/records/key.h"
#include "storage/records/versions.h"
#include "tests/unit/ring/epoch_samples.h"

/// Epochs, records and stores for the tests of indexes.
namespace coterie::index::rig {

inline constexpr BucketId shop{1};
using SharedEpoch = std::shared_ptr<const Epoch>;

inline SharedEpoch shared(EpochContents contents) {
  return std::make_shared<const Epoch>(Epoch::make(std::move(contents)).value());
}

/// Returns an epoch of three nodes, whose only bucket has no index.
inline SharedEpoch epoch_of(Resolver resolver = Resolver::siblings) {
  EpochContents contents = first_epoch(epoch_samples::birth_of(3))->contents();
  contents.buckets = {{.id = shop, .name = "shop", .resolver = resolver}};
  return shared(std::move(contents));
}

/// Returns the next epoch, in which the first bucket has this index under the name "by".
inline SharedEpoch with_definition(const SharedEpoch& epoch, Index added) {
  EpochContents next = transition::following(*epoch);
  added.name = "by";
  check(create_index(next, next.buckets[0].name, added).has_value(), "the index is valid");
  return shared(std::move(next));
}

inline SharedEpoch with_index(const SharedEpoch& epoch, std::vector<std::string> fields,
                              TermForm form = TermForm::plain) {
  return with_definition(
      epoch, {.name = "by", .fields = std::move(fields), .form = form, .has_exact_entries = true});
}

inline SharedEpoch without_index(const SharedEpoch& epoch) {
  EpochContents next = transition::following(*epoch);
  check(drop_index(next, next.buckets[0].name, "by").has_value(), "the index exists");
  return shared(std::move(next));
}

inline Bytes key_for(BytesView partition_key, BytesView sort_key = {}) {
  return encode_key({Token{hash64(partition_key)}, shop, partition_key, sort_key}).value();
}

/// Returns the record of one write, which replaces the values that `seen` covers. `number` is the
/// write's actor and its timestamp. A write without values is a delete.
inline Bytes version_of(BytesView key, std::uint64_t number, const std::vector<Bytes>& values,
                        VersionVector seen = {}) {
  Record record{.context = std::move(seen)};
  record.context.add({ActorId{number}, std::max<std::uint64_t>(values.size(), 1)});
  for (std::size_t i = 0; i < values.size(); ++i) {
    record.siblings.push_back(
        {.dot = {ActorId{number}, i + 1}, .timestamp = Timestamp{number}, .value = values[i]});
  }
  return encode_record(key, record);
}

/// Here and in merged(), an empty string stands for no record.
inline VersionVector context_in(BytesView record) {
  return record.empty() ? VersionVector() : decode_checked_record(record).value().context;
}

inline Bytes merged(BytesView key, BytesView one, BytesView other, Resolver resolver) {
  if (one.empty()) return Bytes(other);
  return encode_record(
      key, sync(decode_record(key, one).value(), decode_record(key, other).value(), resolver));
}

/// The store of one shard with its indexes. It writes records in the same way as RecordWriter.
class Copy {
 public:
  explicit Copy(SharedEpoch epoch) : epoch_(std::move(epoch)) { restart(); }

  /// Forgets all that is not in the store.
  void restart() {
    indexes_.emplace(store, epoch_->members().front().id);
    steps_.emplace(IndexSteps::Parts{
        .store = store,
        .indexes = *indexes_,
        .fill = [](std::span<unsigned char> secret) { std::ranges::fill(secret, 's'); },
        .on_damage = [this](BytesView key) { damaged.emplace_back(key); },
        .tell = [](const std::string& /*line*/) {}});
    steps_->set_partitions(epoch_->partitions());
    indexes_->set_epoch(epoch_);
    set(Space::meta, lost_hints_key, std::nullopt);
  }
  void learn(SharedEpoch epoch) {
    epoch_ = std::move(epoch);
    indexes_->set_epoch(epoch_);
  }
  /// Restarts after a loss of all entries, which the store reports.
  void lose_entries() {
    for (const auto& entry : contents(Space::hints)) set(Space::hints, entry.first, std::nullopt);
    set(Space::meta, lost_hints_key, Bytes());
    restart();
  }

  /// Stores a record with its entries. An empty record erases the key.
  void replace(const Bytes& key, const Bytes& record) {
    const auto hash_of = [&key](BytesView bytes) {
      return leaf_hash(key, peek_digest(key, bytes).value_or(0));
    };
    const Bytes old = record_at(key);
    const Write write{.key = key,
                      .value = record.empty() ? std::nullopt : std::optional(record),
                      .old_leaf_hash = hash_of(old),
                      .new_leaf_hash = hash_of(record),
                      .replaces_damaged = !old.empty() && hash_of(old) == 0};
    std::vector<Write> batch;
    indexes_->draft(std::span(&write, 1), batch);
    batch.push_back(write);
    check(store.append(batch).has_value(), "the store takes a record with its entries");
    indexes_->confirm();
  }
  void merge(const Bytes& key, BytesView record) {
    replace(key, merged(key, record_at(key), record, epoch_->bucket(shop)->resolver));
  }
  /// Changes the store, and does not tell the indexes.
  void set(Space space, BytesView key, std::optional<Bytes> value) {
    Write write{.space = space, .key = Bytes(key), .value = std::move(value)};
    check(store.append(std::span(&write, 1)).has_value(), "the store takes a write");
  }
  /// Adds records of another bucket. There are so many that a step of a build ends among them.
  void add_fillers(Token token) {
    for (std::size_t i = 0; i <= limits::index_step_records; ++i) {
      const Bytes key = encode_key({token, BucketId{99}, std::to_string(i), {}}).value();
      set(Space::records, key, encode_record(key, {}));
    }
  }

  [[nodiscard]] bool has_work() const { return steps_->has_work(); }
  [[nodiscard]] bool try_step() { return steps_->step().has_value(); }
  void step() { check(try_step(), "a step succeeds"); }
  void finish() {
    for (int steps = 0; has_work(); ++steps) {
      check(steps < 10'000, "the work on an index ends");
      step();
    }
  }

  [[nodiscard]] Indexes& indexes() { return *indexes_; }
  [[nodiscard]] const SharedEpoch& epoch() const { return epoch_; }
  [[nodiscard]] Counts counts() const { return indexes_->status().at(0).counts; }
  [[nodiscard]] Bytes record_at(BytesView key) const {
    return store.get(Space::records, key).value().value_or(Bytes());
  }
  [[nodiscard]] std::map<Bytes, Bytes> contents(Space space) const {
    std::map<Bytes, Bytes> out;
    const auto add = [&out](BytesView key, BytesView value) {
      return out.emplace(key, value).second;
    };
    check(store.scan(space, {}, {}, add).has_value(), "the store can be read");
    return out;
  }

  MemoryStore store{16};
  std::vector<Bytes> damaged;  ///< the keys that the steps have reported

 private:
  SharedEpoch epoch_;
  std::optional<Indexes> indexes_;
  std::optional<IndexSteps> steps_;
};

}  // namespace coterie::index::rig
