#include "storage/runs/run_folder.h"

#include <algorithm>
#include <utility>

#include "base/planted.h"
#include "storage/file_names.h"
#include "storage/runs/manifest.h"
#include "storage/runs/run_limits.h"

namespace coterie::runs {
namespace {

constexpr std::string_view main_name = "data.mdb";
constexpr std::string_view new_main_name = "new-data.mdb";
constexpr std::string_view manifest_name = "manifest";
constexpr std::string_view new_manifest_name = "new-manifest";
constexpr std::string_view run_prefix = "run-";
constexpr std::string_view run_suffix = ".mdb";

/// Returns 0 if the name is not that of a run's file.
std::uint64_t run_file_number(std::string_view name) {
  if (!name.ends_with(run_suffix)) return 0;
  return number_in_name(run_prefix, name.substr(0, name.size() - run_suffix.size()));
}

bool has_run_files(const std::vector<std::string>& names) {
  return std::ranges::any_of(names, [](const auto& name) { return run_file_number(name) != 0; });
}

/// Returns an upper bound for the number of records that older runs have in a file's range.
std::uint64_t records_below(const FileFacts& facts, Runs older) {
  if (facts.space != Space::records) return 0;
  std::uint64_t entries = 0;
  for (const Run& run : older) {
    const RunFile* counted = nullptr;
    for (const Piece& piece : run.pieces_from(facts.first)) {
      if (piece.from > facts.last) break;
      if (std::exchange(counted, piece.file.get()) != piece.file.get())
        entries += counted->facts().entries;
    }
  }
  return entries;
}

std::unexpected<Error> damaged_folder(const std::string& what) {
  return fail(
      ErrorCode::corrupt,
      what + ". No data was changed; see docs/guides/troubleshooting.md, \"A damaged table\"");
}

}  // namespace

RunFolder::NewFile::NewFile(RunFolder& folder, FileWriter writer)
    : folder_(folder), writer_(std::move(writer)) {}

RunFolder::NewFile::~NewFile() {
  const FileFacts facts = writer_->facts();
  writer_.reset();
  // After a lasting error, the manifest on the disk may name the file.
  if (folder_.named_.contains(facts.number) || !folder_.lasting_) return;
  (void)folder_.files_.remove(folder_.path_of(facts));
  folder_.reserve_.refill();
}

Result<std::shared_ptr<const RunFile>> RunFolder::NewFile::finish(Runs older,
                                                                  std::uint64_t dead_bytes) {
  if (auto done = writer_->finish(records_below(writer_->facts(), older)); !done)
    return std::unexpected(std::move(done).error());
  FileFacts facts = writer_->facts();
  const auto size = folder_.size_of(folder_.path_of(facts));
  if (!size) return std::unexpected(size.error());
  facts.file_bytes = *size;
  facts.dead_bytes = dead_bytes;
  const std::string path = folder_.path_of(facts);
  auto file = folder_.sorted_.open(path);
  if (!file) return std::unexpected(std::move(file).error());
  auto opened = std::make_shared<const RunFile>(facts, path, *std::move(file), folder_.memory_);
  opened->fill_index(folder_.pace_);
  return opened;
}

RunFolder::RunFolder(FileSystem& files, SortedFiles& sorted, Options options)
    : files_(files),
      sorted_(sorted),
      directory_(std::move(options.directory)),
      memory_{.filters = std::make_shared<std::atomic<std::uint64_t>>(options.filter_bytes),
              .indexes = std::make_shared<std::atomic<std::uint64_t>>(options.index_bytes)},
      has_other_copies_(options.has_other_copies),
      reserve_(files, path_of("reserve")),
      pace_(std::move(options.sleep)) {}

std::string RunFolder::path_of(std::string_view name) const {
  return directory_ + "/" + std::string(name);
}

std::string RunFolder::path_of(const FileFacts& facts) const {
  if (facts.is_old) return path_of(main_name);
  return path_of(numbered_name(run_prefix, facts.number).append(run_suffix));
}

Result<std::uint64_t> RunFolder::size_of(const std::string& path) {
  const auto file = files_.open(path, FileSystem::Mode::read);
  if (!file) return std::unexpected(file.error());
  return (*file)->size();
}

Result<void> RunFolder::open() {
  if (auto made = make_directories(files_, directory_); !made) return made;
  const auto names = files_.list(directory_);
  if (!names) return std::unexpected(names.error());
  const bool has_main = std::ranges::count(*names, main_name) != 0;
  auto main = has_main ? sorted_.open_main(path_of(main_name)) : MainFile{};
  // Beside runs, the file usually has only its format, and the next commit replaces it. If it had
  // data, load() misses that.
  if (!main && main.error().code == ErrorCode::corrupt && has_run_files(*names)) main = MainFile{};
  if (!main) return std::unexpected(main.error());
  if (main->format > format) {
    return fail(ErrorCode::unsupported_version,
                "the table was written by a newer coterie-node (format " +
                    std::to_string(main->format) + "; this version knows " +
                    std::to_string(format) + "); use that version or a later one");
  }
  auto version = load(*main, *names);
  if (!version) return std::unexpected(std::move(version).error());
  main_format_ = main->format;
  if (!main->parts.empty()) {
    old_file_bytes_ = size_of(path_of(main_name)).value_or(0);
    // Earlier releases keep their reserve behind the end of this file. This frees it for ours.
    const auto file = files_.open(path_of(main_name), FileSystem::Mode::read_write);
    if (file && old_file_bytes_ > 0) (void)(*file)->truncate(old_file_bytes_);
  }
  show(*std::move(version));
  // A process may have ended between renaming the manifest and syncing the folder. The earlier
  // manifest could then return after a power loss, and would need its files.
  if (auto synced = files_.sync_directory(directory_); !synced) return synced;
  remove_leftovers(*names);
  return {};
}

Result<Version> RunFolder::load(const MainFile& main, const std::vector<std::string>& names) {
  const bool has_runs = has_run_files(names);
  // The format of `data.mdb` is raised before the first run is written. Until then, an earlier
  // release may still change that file, so a manifest does not count.
  if (main.format == 1 && has_runs) {
    return damaged_folder("the file " + path_of(main_name) + " is older than the files beside it");
  }
  if (main.format < format && !has_runs) return adopt(main);
  const auto file = files_.open(path_of(manifest_name), FileSystem::Mode::read);
  if (!file && file.error().code == ErrorCode::not_found) {
    return damaged_folder("the file " + path_of(manifest_name) + " is missing");
  }
  if (!file) return std::unexpected(file.error());
  const auto size = (*file)->size();
  const auto bytes = size ? (*file)->read_at(0, *size) : std::unexpected(size.error());
  if (!bytes) return std::unexpected(bytes.error());
  return decode_manifest(*bytes, [&](const FileFacts& facts) { return open_file(facts, main); });
}

/// Returns the version of a table that has only the `data.mdb` of an earlier release, or no file.
Version RunFolder::adopt(const MainFile& main) {
  Version version{.position = main.position};
  for (const MainFile::Part& part : main.parts) {
    const std::uint64_t bytes = part.entry_bytes;
    FileFacts facts{.number = new_number(),
                    .space = part.space,
                    .is_old = true,
                    .first = part.first,
                    .last = part.last,
                    .entries = part.entries,
                    .file_bytes = bytes,
                    .entry_bytes = bytes};
    version.run(part.space, new_number())
        .insert(Piece::whole(std::make_shared<RunFile>(facts, path_of(facts), part.file)));
  }
  return version;
}

Result<std::shared_ptr<const RunFile>> RunFolder::open_file(const FileFacts& facts,
                                                            const MainFile& main) {
  const std::string path = path_of(facts);
  if (facts.is_old) {
    const auto part = std::ranges::find(main.parts, facts.space, &MainFile::Part::space);
    if (part == main.parts.end()) return damaged_folder("the data of " + path + " is missing");
    return std::make_shared<const RunFile>(facts, path, part->file);
  }
  if (auto whole = check_size(facts); !whole) {
    // Somebody may be able to bring the only copy back, so the table does not give it up.
    if (whole.error().code != ErrorCode::corrupt || !has_other_copies_) {
      return std::unexpected(std::move(whole).error());
    }
    return std::make_shared<const RunFile>(facts, path);
  }
  auto file = sorted_.open(path);
  if (file) return std::make_shared<const RunFile>(facts, path, *std::move(file), memory_);
  // Damage can also look like an error of the system, such as a map that is too large.
  const bool is_damaged =
      file.error().code == ErrorCode::corrupt ||
      (file.error().code == ErrorCode::io && sorted_.open_remains(path).value_or(nullptr));
  if (!is_damaged) return std::unexpected(std::move(file).error());
  return std::make_shared<const RunFile>(facts, path);
}

Result<std::unique_ptr<RunFile>> RunFolder::open_remains(const RunFile& damaged) {
  auto remains = sorted_.open_remains(damaged.path());
  if (!remains) return std::unexpected(std::move(remains).error());
  if (*remains == nullptr) return nullptr;
  return std::make_unique<RunFile>(damaged.facts(), damaged.path(), *std::move(remains));
}

Result<void> RunFolder::check_size(const FileFacts& facts) {
  const std::string path = path_of(facts);
  const auto size = size_of(path);
  if (!size && size.error().code == ErrorCode::not_found) {
    return damaged_folder("the file " + path + " is missing");
  }
  if (!size) return std::unexpected(size.error());
  if (*size != facts.file_bytes) {
    return damaged_folder("the file " + path + " has " + std::to_string(*size) +
                          " bytes instead of " + std::to_string(facts.file_bytes));
  }
  return {};
}

void RunFolder::remove_leftovers(const std::vector<std::string>& names) {
  for (const std::string& name : names) {
    const std::uint64_t number = run_file_number(name);
    // If such a file cannot be removed, no new file may get its number.
    last_number_ = std::max(last_number_, number);
    if (number != 0 && !named_.contains(number)) (void)files_.remove(path_of(name));
    // Earlier releases made the file `lock.mdb` and the folder `compacting`.
    if (name == "lock.mdb") (void)files_.remove(path_of(name));
    if (name != "compacting") continue;
    for (const auto& inner : files_.list(path_of(name)).value_or(std::vector<std::string>())) {
      (void)files_.remove(path_of(name) + "/" + inner);
    }
    (void)files_.remove(path_of(name));
  }
}

std::shared_ptr<const Version> RunFolder::current() const {
  const std::scoped_lock lock(mutex_);
  return current_;
}

std::uint64_t RunFolder::room_bytes() const {
  constexpr std::uint64_t unlimited = UINT64_MAX / 2;
  return std::min(files_.free_bytes().value_or(unlimited), unlimited) + reserve_.held_bytes();
}

/// Makes the folder one that earlier releases refuse. The manifest comes first, so a `data.mdb` of
/// the new format without a manifest always means damage.
Result<void> RunFolder::begin_format() {
  if (!lasting_ || main_format_ == format) return lasting_;
  if (auto done = write_manifest(*current_); !done) return done;
  reserve_.lend(limits::run_file_overhead_bytes);
  auto done = current_->has_old_file() ? sorted_.set_format(path_of(main_name), format)
                                       : replace_main_file();
  if (done) main_format_ = format;
  return done;
}

/// Replaces `data.mdb` by one that has only the format.
Result<void> RunFolder::replace_main_file() {
  (void)files_.remove(path_of(new_main_name));
  reserve_.lend(limits::run_file_overhead_bytes);
  if (auto done = sorted_.set_format(path_of(new_main_name), format); !done) return done;
  return rename_durably(path_of(new_main_name), path_of(main_name));
}

Result<void> RunFolder::rename_durably(const std::string& from, const std::string& to) {
  auto done = files_.rename(from, to);
  if (!done && done.error().code == ErrorCode::read_only) return done;
  if (done) done = files_.sync_directory(directory_);
  if (!done) lasting_ = fail(ErrorCode::io, done.error().message);
  return lasting_;
}

Result<std::unique_ptr<RunFolder::NewFile>> RunFolder::new_file(Space space,
                                                                std::uint64_t entry_bytes) {
  if (auto begun = begin_format(); !begun) return std::unexpected(std::move(begun).error());
  const FileFacts facts{.number = new_number(), .first = {}, .last = {}};
  const std::uint64_t bytes = entry_bytes + entry_bytes / 8 + limits::run_file_overhead_bytes;
  reserve_.lend(bytes);
  auto writer = sorted_.create(path_of(facts), bytes);
  if (!writer) {
    (void)files_.remove(path_of(facts));
    return std::unexpected(std::move(writer).error());
  }
  return std::make_unique<NewFile>(*this, FileWriter(facts.number, space, *std::move(writer)));
}

Result<void> RunFolder::write_manifest(const Version& version) {
  const Bytes bytes = encode_manifest(version);
  const std::string path = path_of(new_manifest_name);
  (void)files_.remove(path);
  reserve_.lend(bytes.size() + limits::run_file_overhead_bytes);
  const auto file = files_.open(path, FileSystem::Mode::create);
  if (!file) return std::unexpected(file.error());
  if (auto done = (*file)->write_at(0, bytes); !done) return done;
  if (auto done = (*file)->sync(); !done) return done;
  // The names of new files must be durable before a manifest that has them.
  if (!is_planted("unsynced run names")) {
    if (auto done = files_.sync_directory(directory_); !done) {
      return lasting_ = fail(ErrorCode::io, done.error().message);
    }
  }
  return rename_durably(path, path_of(manifest_name));
}

Result<void> RunFolder::publish(Version version) {
  version.tidy();
  if (auto done = begin_format(); !done) return done;
  if (auto done = write_manifest(version); !done) return done;
  const auto before = std::exchange(named_, {});
  show(std::move(version));
  for (const auto& [number, file] : before) {
    if (named_.contains(number)) continue;
    // If a file cannot be removed now, the next start removes it.
    if (!file->facts().is_old) (void)files_.remove(file->path());
    removed_.push_back(file);
  }
  reserve_.refill();
  return {};
}

void RunFolder::show(Version version) {
  for (const auto& runs : version.by_space) {
    for (const Run& run : runs) {
      last_number_ = std::max(last_number_, run.id);
      for (const Piece& piece : run.pieces) named_.emplace(piece.file->facts().number, piece.file);
    }
  }
  if (!named_.empty()) last_number_ = std::max(last_number_, named_.rbegin()->first);
  auto shown = std::make_shared<const Version>(std::move(version));
  const std::scoped_lock lock(mutex_);
  current_.swap(shown);
  ++version_number_;
}

Result<bool> RunFolder::drop_converted_file() {
  if (old_file_bytes_ == 0 || current_->has_old_file()) return false;
  if (auto done = replace_main_file(); !done) return std::unexpected(std::move(done).error());
  old_file_bytes_ = 0;
  reserve_.refill();
  return true;
}

void RunFolder::close_removed() {
  if (std::erase_if(removed_, [](const auto& file) { return file.use_count() == 1; }) > 0) {
    reserve_.refill();
  }
}

}  // namespace coterie::runs
