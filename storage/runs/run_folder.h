#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "base/env/file.h"
#include "storage/runs/disk_reserve.h"
#include "storage/runs/version.h"
#include "storage/runs/write_pace.h"

namespace coterie::runs {

/// The folder of a table. It makes files, replaces the manifest, and removes the files that the
/// manifest no longer names. Only the checkpoint thread uses it, unless a method says otherwise.
class RunFolder {
 public:
  /// The format of `data.mdb` beside a manifest.
  static constexpr std::uint16_t format = 2;

  /// A file that is being written. The destructor removes it, unless publish() has taken it.
  class NewFile {
   public:
    NewFile(RunFolder& folder, FileWriter writer);
    ~NewFile();
    NewFile(const NewFile&) = delete;
    NewFile& operator=(const NewFile&) = delete;

    [[nodiscard]] Result<void> add(const RunEntry& entry) { return writer_->add(entry); }
    [[nodiscard]] const FileFacts& facts() const { return writer_->facts(); }
    /// Syncs the file, and opens it for reading. `older` are the runs below the file's run.
    /// Errors: read_only, io.
    [[nodiscard]] Result<std::shared_ptr<const RunFile>> finish(Runs older,
                                                                std::uint64_t dead_bytes);

   private:
    RunFolder& folder_;
    std::optional<FileWriter> writer_;
  };

  /// See RunTable::Options.
  struct Options {
    std::string directory;
    std::uint64_t filter_bytes = 0;
    std::uint64_t index_bytes = 0;
    bool has_other_copies = false;
    WritePace::Sleep sleep;
  };
  RunFolder(FileSystem& files, SortedFiles& sorted, Options options);

  /// Reads the manifest and opens its files. Then removes the files that a crash has left. A file
  /// that cannot be opened counts as damaged. Errors: corrupt, unsupported_version, io.
  [[nodiscard]] Result<void> open();
  /// Any thread may call these two. The number grows with each new version.
  [[nodiscard]] std::shared_ptr<const Version> current() const;
  [[nodiscard]] std::uint64_t version_number() const { return version_number_; }

  /// See SortedFiles::open_remains().
  [[nodiscard]] Result<std::unique_ptr<RunFile>> open_remains(const RunFile& damaged);

  /// Errors: read_only, io.
  [[nodiscard]] Result<std::unique_ptr<NewFile>> new_file(Space space, std::uint64_t entry_bytes);
  /// Returns a number that no file or run has had since the table was opened.
  [[nodiscard]] std::uint64_t new_number() { return ++last_number_; }
  /// Makes a version durable, and then visible. Errors: read_only (nothing has changed), io.
  [[nodiscard]] Result<void> publish(Version version);
  /// Closes the removed files that nobody reads any more, which frees their space. Closing a large
  /// file takes long, so it must not fall to the event loop.
  void close_removed();
  /// Frees the space of `data.mdb` once its data is converted. Returns false if there is none to
  /// free. Errors: read_only, io.
  [[nodiscard]] Result<bool> drop_converted_file();
  [[nodiscard]] bool has_removed_files() const { return !removed_.empty(); }

  [[nodiscard]] WritePace& pace() { return pace_; }
  [[nodiscard]] const WritePace& pace() const { return pace_; }
  [[nodiscard]] DiskReserve& reserve() { return reserve_; }
  [[nodiscard]] const DiskReserve& reserve() const { return reserve_; }
  /// The free space of the disk together with the reserve.
  [[nodiscard]] std::uint64_t room_bytes() const;
  /// The size of `data.mdb` while it has data, else 0. Any thread may call this.
  [[nodiscard]] std::uint64_t old_file_bytes() const { return old_file_bytes_; }

 private:
  [[nodiscard]] std::string path_of(std::string_view name) const;
  [[nodiscard]] std::string path_of(const FileFacts& facts) const;
  [[nodiscard]] Result<Version> load(const MainFile& main, const std::vector<std::string>& names);
  [[nodiscard]] Version adopt(const MainFile& main);
  [[nodiscard]] Result<std::shared_ptr<const RunFile>> open_file(const FileFacts& facts,
                                                                 const MainFile& main);
  [[nodiscard]] Result<void> check_size(const FileFacts& facts);
  [[nodiscard]] Result<std::uint64_t> size_of(const std::string& path);
  void remove_leftovers(const std::vector<std::string>& names);
  [[nodiscard]] Result<void> begin_format();
  [[nodiscard]] Result<void> replace_main_file();
  [[nodiscard]] Result<void> write_manifest(const Version& version);
  [[nodiscard]] Result<void> rename_durably(const std::string& from, const std::string& to);
  void show(Version version);

  FileSystem& files_;
  SortedFiles& sorted_;
  const std::string directory_;
  const FileMemory memory_;
  const bool has_other_copies_;  // see RunTable::Options
  DiskReserve reserve_;
  WritePace pace_;
  mutable std::mutex mutex_;  // guards current_
  std::shared_ptr<const Version> current_;
  std::atomic<std::uint64_t> version_number_ = 0;
  std::atomic<std::uint64_t> old_file_bytes_ = 0;
  std::uint64_t last_number_ = 0;
  std::map<std::uint64_t, std::shared_ptr<const RunFile>> named_;  // the files of current_
  std::vector<std::shared_ptr<const RunFile>> removed_;
  std::uint16_t main_format_ = 0;
  Result<void> lasting_;  // an error after which it is unknown which manifest the disk has
};

}  // namespace coterie::runs
