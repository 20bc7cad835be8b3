#pragma once

#include <memory>
#include <span>
#include <vector>

#include "storage/engine/log_store_options.h"
#include "storage/store.h"
#include "storage/values/packer.h"
#include "storage/values/value_reader.h"

namespace coterie {

/// Converts values to and from their stored forms, on the event loop.
class ShardValues {
 public:
  /// Holds what load() returns.
  struct Buffers {
    Bytes from_file;
    Bytes unpacked;

    /// Invalidates the view that load() has returned.
    void release();
  };
  struct Loaded {
    BytesView value;
    bool is_outline = false;
    /// The size of the values that an outline leaves out, if the outline says so.
    std::optional<std::uint32_t> value_bytes = {};
  };
  enum class Source : std::uint8_t { memory, table };

  ShardValues(FileSystem& files, const LogStoreOptions& options, const DataKeys& keys);

  /// Returns the writes with their values in the stored form. They are valid until the next call.
  [[nodiscard]] std::span<Write> pack(std::span<Write> writes);
  /// Reads, decrypts and decompresses a stored value. If it is damaged or the disk cannot read it,
  /// the result is a record or hint with a wrong checksum. Callers already notice and repair such
  /// records. Errors: io.
  [[nodiscard]] Result<Loaded> load(ValueName name, BytesView stored, Source source, Detail detail,
                                    Buffers& buffers);

  void set_compression(PackingRules::CompressionOf of) { compression_of_ = std::move(of); }
  void refuse_plain() { packer_.refuse_plain(); }
  void close_file(std::uint64_t file) { reader_.close(file); }

 private:
  Packer packer_;
  ValueReader reader_;
  PackingRules::CompressionOf compression_of_;
  std::vector<Write> packed_;
  Bytes buffer_;
};

/// Returns a function that reads a large value into the kernel's cache, on any thread.
[[nodiscard]] Table::OnTouched value_toucher(FileSystem& files, std::string directory);

}  // namespace coterie
