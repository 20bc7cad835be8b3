#pragma once

#include <functional>
#include <span>
#include <vector>

#include "node/index/indexes.h"

namespace coterie::index {

/// Does the background work of a shard's indexes in short steps: it builds, scrubs and erases them
/// (Phase). Each step stores its progress in the same batch as its entries. Used by one thread.
class IndexSteps {
 public:
  struct Parts {
    Store& store;
    Indexes& indexes;
    /// Fills its argument with secret random bytes.
    std::function<void(std::span<unsigned char>)> fill;
    /// Gets the key of a damaged record.
    std::function<void(BytesView)> on_damage;
    /// Gets a line for the node's log.
    std::function<void(const std::string&)> tell;
  };

  explicit IndexSteps(Parts parts) : parts_(std::move(parts)) {}

  void set_partitions(std::uint32_t partitions) { partitions_ = partitions; }
  [[nodiscard]] bool has_work() const { return next_index() != nullptr; }
  /// Describes the range that the next step reads. A cold store should fetch it first.
  [[nodiscard]] std::vector<Wanted> wanted_range();
  /// Describes the single records that the next step reads. Call this once the range is fetched.
  [[nodiscard]] std::vector<Wanted> wanted_records();
  /// Takes the next step, if there is one. Errors: those of the store.
  [[nodiscard]] Result<void> step();

 private:
  /// The keys that one step handles.
  struct Batch {
    std::vector<Bytes> keys;
    /// While weeding: the record that each key belongs to. It is empty if the entry is damaged.
    std::vector<Bytes> records;
    Bytes next_key;  // empty at the end of the phase
  };

  [[nodiscard]] KeptIndex* next_index() const;
  [[nodiscard]] Wanted range_of_step(const KeptIndex& index) const;
  [[nodiscard]] Result<Batch> read_batch(const KeptIndex& index) const;
  [[nodiscard]] Result<Terms> terms_of(const KeptIndex& index, BytesView key,
                                       std::optional<std::uint64_t>& listed_version);
  [[nodiscard]] Result<void> write_entries(KeptIndex& index, Batch& batch, std::vector<Write>& out);
  [[nodiscard]] Result<void> weed(const KeptIndex& index, Batch& batch, std::vector<Write>& out);
  [[nodiscard]] Result<void> list_pages(KeptIndex& index, Batch& batch, std::vector<Write>& out);
  [[nodiscard]] Result<void> weed_registers(KeptIndex& index, Batch& batch,
                                            std::vector<Write>& out);
  void end_phase(KeptIndex& index, std::vector<Write>& out) const;

  Parts parts_;
  std::uint32_t partitions_ = 1;
  std::uint64_t turns_ = 0;
  // These two belong to the current step.
  std::size_t bytes_read_ = 0;
  std::vector<RegisterDraft> drafts_;
};

}  // namespace coterie::index
