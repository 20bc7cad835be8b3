#include "node/process/drives.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <iterator>
#include <memory>
#include <optional>
#include <set>
#include <system_error>
#include <thread>
#include <utility>

#include "base/env/posix/system.h"

namespace coterie {
namespace on_drives {
namespace {

namespace fs = std::filesystem;

/// A node's folder on a drive is named with this prefix and the node's id.
constexpr std::string_view node_prefix = "coterie-";
/// This file in a shard's folder says that the shard was given up.
constexpr const char* given_up_name = "damaged";
/// The files of such a shard go into a subfolder with this prefix.
constexpr std::string_view set_aside_prefix = "damaged-";
/// A disk that has damaged a shard this often gets no further try.
constexpr std::size_t set_aside_most = 16;

fs::path node_folder(const std::string& drive, NodeId node) {
  std::error_code unknown;
  return (fs::absolute(drive, unknown) / (std::string(node_prefix) + to_hex(node)))
      .lexically_normal();
}

/// Returns the id of the file system that has the folder, or nullopt if there is no such folder.
std::optional<dev_t> device_of(const fs::path& folder) {
  struct stat facts {};
  if (::stat(folder.c_str(), &facts) != 0 || !S_ISDIR(facts.st_mode)) return std::nullopt;
  return facts.st_dev;
}

bool is_same(const fs::path& one, const fs::path& other) {
  std::error_code unknown;
  return fs::equivalent(one, other, unknown);
}

/// Returns the subfolders of `parent` whose names begin with `prefix`.
std::vector<fs::path> folders_in(const fs::path& parent, std::string_view prefix) {
  std::vector<fs::path> folders;
  std::error_code unknown;
  for (fs::directory_iterator at(parent, unknown), end; at != end; at.increment(unknown)) {
    const bool is_meant = at->path().filename().string().starts_with(prefix);
    if (is_meant && device_of(at->path())) folders.push_back(at->path());
  }
  std::ranges::sort(folders);
  return folders;
}

/// Returns the folders of all shards that the drives have for this node.
std::vector<fs::path> folders_on_drives(const Config& config, NodeId node) {
  std::vector<fs::path> folders;
  for (const std::string& drive : config.node.drives) {
    std::ranges::copy(folders_in(node_folder(drive, node), shard_prefix),
                      std::back_inserter(folders));
  }
  return folders;
}

/// Returns true if the folder of another node has shards, and that node does not run.
bool is_abandoned(const fs::path& folder) {
  if (folders_in(folder, shard_prefix).empty()) return false;
  const FileDescriptor lock(::open((folder / "LOCK").c_str(), O_RDONLY | O_CLOEXEC));
  return !lock.is_open() || ::flock(lock.get(), LOCK_SH | LOCK_NB) == 0;
}

/// Tries several times, because is_abandoned() of another node holds the lock for a moment.
Result<DirectoryLock> lock_folder(const fs::path& folder) {
  constexpr int retries = 10;
  for (int retry = 0;; ++retry) {
    auto taken = DirectoryLock::take(folder);
    if (taken || taken.error().code != ErrorCode::refused || retry == retries) return taken;
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }
}

bool is_of_other_node(const fs::path& unused) {
  return unused.filename().string().starts_with(node_prefix);
}

/// Returns where a shard is. The folder is empty if the shard was not found.
ShardPlace find(const Config& config, NodeId node, std::uint16_t shard) {
  const std::string name = std::string(shard_prefix) + std::to_string(shard);
  ShardPlace place{.folder = {}, .link = fs::path(config.node.data_directory) / name};
  std::error_code unknown;
  fs::path target = fs::read_symlink(place.link, unknown);
  if (!target.has_filename()) target = target.parent_path();
  // An operator's own link counts like a folder in the data directory.
  if (target.parent_path().filename() != node_folder("", node).filename()) {
    if (device_of(place.link)) place.folder = place.link;
    return place;
  }
  // Drives may have changed their mount points.
  for (const std::string& drive : config.node.drives) {
    const fs::path folder = node_folder(drive, node) / target.filename();
    if (device_of(folder) && (place.folder.empty() || folder == target)) place.folder = folder;
  }
  return place;
}

/// Fails if two drives have a folder with this shard's name. If the current drive were then not
/// mounted, the node would use the outdated folder.
Result<void> check_no_twin(const ShardPlace& place, const std::vector<fs::path>& folders) {
  if (place.folder.empty() || place.folder == place.link) return {};
  for (const fs::path& folder : folders) {
    if (folder.filename() != place.folder.filename() || is_same(folder, place.folder)) continue;
    return fail(ErrorCode::refused, "node.drives: a shard exists twice, as " +
                                        place.folder.string() + " and as " + folder.string() +
                                        ". Delete or rename the outdated one");
  }
  return {};
}

/// Refuses to make a shard anew if only its link is gone.
Result<void> check_no_lost_link(const ShardPlace& place, const std::vector<fs::path>& folders) {
  if (!place.folder.empty()) return {};
  const std::string prefix = place.link.filename().string() + "-";
  for (const fs::path& folder : folders) {
    std::error_code unknown;
    if (!(folder.filename().string() + "-").starts_with(prefix) || fs::is_empty(folder, unknown))
      continue;
    return fail(ErrorCode::refused,
                "node.drives: the data directory has no link to a shard. If this is its newest "
                "folder, run: ln -s " +
                    folder.string() + " " + place.link.string());
  }
  return {};
}

std::unexpected<Error> refuse_missing(const std::vector<fs::path>& links) {
  std::string names;
  std::error_code unknown;
  for (const fs::path& link : links) {
    names += (names.empty() ? "" : ", ") + fs::read_symlink(link, unknown).string();
  }
  return fail(ErrorCode::not_found, "these shards are missing: " + names +
                                        ". Mount their drive, and list it in node.drives. If it is "
                                        "lost, start the node once with "
                                        "--refill-shards");
}

void warn_of_drives(const Config& config, const Identity& identity, Log& log) {
  std::set<dev_t> seen = {device_of("/").value_or(0)};
  for (const std::string& drive : config.node.drives) {
    if (seen.insert(device_of(drive).value_or(0)).second) continue;
    log.warn("node", "node.drives: " + drive +
                         " lies on the root file system or on another drive; is it mounted?");
  }
  if (config.node.drives.size() > identity.shards) {
    log.warn("node", "node.drives: this node has only " + std::to_string(identity.shards) +
                         " shards, so some drives stay empty");
  }
}

/// Gives each shard without a folder to the drive with the fewest shards.
void choose_folders(const Config& config, NodeId node, std::vector<ShardPlace>& places) {
  const auto shards_on = [&](const std::string& drive) {
    return std::ranges::count(places, node_folder(drive, node),
                              [](const ShardPlace& place) { return place.folder.parent_path(); });
  };
  const auto& drives = config.node.drives;
  for (ShardPlace& place : places) {
    if (!place.folder.empty()) continue;
    const std::string name = place.link.filename().string() + "-" + to_hex(random_bits());
    place.folder = drives.empty()
                       ? place.link
                       : node_folder(std::ranges::min(drives, {}, shards_on), node) / name;
  }
}

Result<std::vector<ShardPlace>> place_shards(const Config& config, const Identity& identity) {
  const auto folders = folders_on_drives(config, identity.node);
  std::vector<ShardPlace> places;
  for (std::uint16_t shard = 0; shard < identity.shards; ++shard) {
    const ShardPlace& place = places.emplace_back(find(config, identity.node, shard));
    auto fit = check_no_twin(place, folders);
    if (fit) fit = check_no_lost_link(place, folders);
    if (!fit) return std::unexpected(std::move(fit).error());
  }
  choose_folders(config, identity.node, places);
  return places;
}

/// Returns a folder on the shard's disk. The shard's own folder may not exist yet.
fs::path disk_of(const ShardPlace& place) {
  return device_of(place.folder) ? place.folder : place.folder.parent_path();
}

}  // namespace
}  // namespace on_drives

Result<void> ShardPlace::make() const {
  if (const auto made = PosixFileSystem::open(folder); !made) return std::unexpected(made.error());
  std::error_code error;
  if (folder == link || std::filesystem::read_symlink(link, error) == folder) return {};
  // A rename replaces the link, because a shard without one would count as new after a crash.
  const auto fresh = link.parent_path() / ("new-" + link.filename().string());
  std::filesystem::remove(fresh, error);
  std::filesystem::create_directory_symlink(folder, fresh, error);
  if (!error) std::filesystem::rename(fresh, link, error);
  if (error) return fail(ErrorCode::io, "cannot make " + link.string() + ": " + error.message());
  const auto home = PosixFileSystem::open(link.parent_path());
  return home ? (*home)->sync_directory("") : std::unexpected(home.error());
}

Result<void> ShardPlace::give_up() const {
  const auto files = PosixFileSystem::open(folder);
  if (!files) return std::unexpected(files.error());
  const auto note = (*files)->open(on_drives::given_up_name, FileSystem::Mode::create);
  return note ? (*files)->sync_directory("") : std::unexpected(note.error());
}

bool ShardPlace::is_given_up() const {
  std::error_code unknown;
  return !folder.empty() && std::filesystem::exists(folder / on_drives::given_up_name, unknown);
}

Result<std::filesystem::path> ShardPlace::set_aside() const {
  if (on_drives::folders_in(folder, on_drives::set_aside_prefix).size() >=
      on_drives::set_aside_most) {
    return fail(ErrorCode::refused,
                folder.string() +
                    " was damaged too often; replace its disk, or delete its subfolders damaged-*");
  }
  const auto opened = PosixFileSystem::open(folder);
  if (!opened) return std::unexpected(opened.error());
  FileSystem& files = **opened;
  const auto names = files.list("");
  if (!names) return std::unexpected(names.error());
  const std::string aside = std::string(on_drives::set_aside_prefix) + to_hex(random_bits());
  // The reserve has only zeros, and the new shard needs its space.
  (void)files.remove("lmdb/reserve");
  auto done = files.make_directory(aside);
  for (const std::string& name : *names) {
    // An operator may have given the shard a file system of its own.
    if (name.starts_with(on_drives::given_up_name) || name == "lost+found") continue;
    if (done) done = files.rename(name, std::filesystem::path(aside) / name);
  }
  // The note goes last, so that a start after a crash moves the rest.
  if (done) done = files.sync_directory("");
  if (done) done = files.remove(on_drives::given_up_name);
  if (done) done = files.sync_directory("");
  if (!done) return std::unexpected(std::move(done).error());
  return folder / aside;
}

Result<Drives> Drives::open(const Config& config, const Identity& identity, Log& log) {
  if (const auto missing = links_of_missing_shards(config, identity); !missing.empty()) {
    return on_drives::refuse_missing(missing);
  }
  if (auto fit = check_drives(config); !fit) return std::unexpected(std::move(fit).error());
  on_drives::warn_of_drives(config, identity, log);
  auto places = on_drives::place_shards(config, identity);
  if (!places) return std::unexpected(std::move(places).error());
  Drives out;
  out.disk_with(config.node.data_directory).home = config.node.data_directory;
  out.places_ = *std::move(places);
  const auto unused = unused_shards(config, identity);
  warn_of_unused_shards(unused, log);
  for (const auto& folder : unused) out.disk_with(folder).unused.push_back(folder);
  std::set<std::filesystem::path> locked;
  for (const ShardPlace& place : out.places_) {
    const auto folder = place.folder.parent_path();
    if (place.folder == place.link || !locked.insert(folder).second) continue;
    // A copy of the data directory has the same links, so its lock does not guard the drives.
    const auto made = PosixFileSystem::open(folder);
    auto lock = made ? on_drives::lock_folder(folder) : std::unexpected(made.error());
    if (!lock) return fail(lock.error().code, "node.drives: " + lock.error().message);
    out.locks_.push_back(*std::move(lock));
  }
  const auto device = [](const ShardPlace& place) {
    return on_drives::device_of(on_drives::disk_of(place));
  };
  for (ShardPlace& place : out.places_) {
    // Subvolumes in one folder have different devices, but share their space.
    const auto shares_disk = [&](const ShardPlace& other) {
      return other.folder.parent_path() == place.folder.parent_path() ||
             device(other) == device(place);
    };
    place.sharers = static_cast<std::uint16_t>(std::ranges::count_if(out.places_, shares_disk));
    out.disk_with(on_drives::disk_of(place)).places.push_back(place);
  }
  return out;
}

Drives::Disk& Drives::disk_with(const std::filesystem::path& folder) {
  const auto device = on_drives::device_of(folder);
  const auto found = std::ranges::find(disks_, device, &Disk::device);
  return found != disks_.end() ? *found : disks_.emplace_back(Disk{.device = device});
}

Drives::Figures Drives::measure(std::size_t disk) const {
  const Disk& which = disks_[disk];
  Figures out;
  std::error_code unknown;
  for (const ShardPlace& place : which.places) {
    auto room = std::filesystem::space(on_drives::disk_of(place), unknown);
    if (unknown) continue;
    for (auto* bytes : {&room.capacity, &room.free, &room.available}) {
      *bytes = *bytes / place.sharers * places_.size();
    }
    if (!out.of_shards || room.available < out.of_shards->available) out.of_shards = room;
  }
  if (!which.home.empty()) {
    const auto room = std::filesystem::space(which.home, unknown);
    if (!unknown) out.of_home = room;
  }
  for (const std::filesystem::path& folder : which.unused) {
    const bool is_of_other = on_drives::is_of_other_node(folder);
    if (is_of_other ? on_drives::is_abandoned(folder) : on_drives::device_of(folder).has_value()) {
      out.unused_folders.push_back(folder.string());
    }
  }
  return out;
}

std::filesystem::space_info Drives::space(std::span<const Figures> disks) {
  std::optional<std::filesystem::space_info> least;
  std::optional<std::filesystem::space_info> home;
  for (const Figures& disk : disks) {
    if (disk.of_home) home = disk.of_home;
    if (disk.of_shards && (!least || disk.of_shards->available < least->available))
      least = disk.of_shards;
  }
  // The data directory's disk has only small files, so it matters only when it is nearly full.
  constexpr std::uintmax_t nearly_full_bytes = 64U << 20;
  if (home && least && home->available < std::min(least->available, nearly_full_bytes))
    return *home;
  return least.value_or(std::filesystem::space_info{});
}

std::vector<ShardPlace> given_up_shards(const Config& config, const Identity& identity) {
  std::vector<ShardPlace> places;
  for (std::uint16_t shard = 0; shard < identity.shards; ++shard) {
    ShardPlace place = on_drives::find(config, identity.node, shard);
    if (place.is_given_up()) places.push_back(std::move(place));
  }
  return places;
}

std::vector<std::filesystem::path> unused_shards(const Config& config, const Identity& identity) {
  auto folders = on_drives::folders_on_drives(config, identity.node);
  for (std::uint16_t shard = 0; shard < identity.shards; ++shard) {
    const ShardPlace place = on_drives::find(config, identity.node, shard);
    if (place.folder.empty()) continue;
    std::erase_if(folders, [&](const auto& one) { return on_drives::is_same(place.folder, one); });
    std::error_code unknown;
    const auto whole_path = std::filesystem::absolute(place.folder, unknown);
    std::ranges::copy(on_drives::folders_in(whole_path, on_drives::set_aside_prefix),
                      std::back_inserter(folders));
  }
  // A machine that has come back under a new id still has the shards of its former one.
  for (const std::string& drive : config.node.drives) {
    const auto own = on_drives::node_folder(drive, identity.node);
    for (const auto& other : on_drives::folders_in(own.parent_path(), on_drives::node_prefix)) {
      if (other != own && on_drives::is_abandoned(other)) folders.push_back(other);
    }
  }
  return folders;
}

void warn_of_unused_shards(const std::vector<std::filesystem::path>& folders, Log& log) {
  for (const std::filesystem::path& folder : folders) {
    // Its node may be just about to start. The status checks that again each time.
    if (on_drives::is_of_other_node(folder)) continue;
    log.warn("node", "this node does not use " + folder.string() +
                         ", which holds an old shard; delete it to free its space, unless it has "
                         "the last copy of any data");
  }
}

Result<void> make_new_shards(const Config& config, const Identity& identity) {
  if (config.node.drives.empty()) return {};
  std::vector<ShardPlace> places;
  for (std::uint16_t shard = 0; shard < identity.shards; ++shard) {
    places.push_back(on_drives::find(config, identity.node, shard));
  }
  on_drives::choose_folders(config, identity.node, places);
  for (const ShardPlace& place : places) {
    std::error_code unknown;
    if (std::filesystem::is_symlink(place.link, unknown)) continue;
    if (auto made = place.make(); !made) return made;
  }
  return {};
}

Result<void> check_drives(const Config& config) {
  for (const std::string& drive : config.node.drives) {
    if (on_drives::device_of(drive)) continue;
    return fail(ErrorCode::not_found,
                "node.drives: " + drive +
                    " is no readable folder; mount the drive, or remove it from the list");
  }
  return {};
}

std::vector<std::filesystem::path> links_of_missing_shards(const Config& config,
                                                           const Identity& identity) {
  std::vector<std::filesystem::path> links;
  for (std::uint16_t shard = 0; shard < identity.shards; ++shard) {
    const ShardPlace place = on_drives::find(config, identity.node, shard);
    std::error_code unknown;
    if (place.folder.empty() && std::filesystem::is_symlink(place.link, unknown)) {
      links.push_back(place.link);
    }
  }
  return links;
}

FolderWatch::FolderWatch(const std::vector<std::filesystem::path>& paths, Timers& timers,
                         Worker& commit, OnLost on_lost)
    : timers_(timers), commit_(commit), on_lost_(std::move(on_lost)) {
  for (const std::filesystem::path& path : paths) {
    struct stat facts {};
    if (::stat(path.c_str(), &facts) != 0) continue;
    watched_.push_back({.path = path, .device = facts.st_dev, .inode = facts.st_ino});
  }
  check_later();
}

bool FolderWatch::Watched::is_lost() const {
  // Unlike open(), stat() works even if the process has run out of file descriptors.
  struct stat facts {};
  if (::stat(path.c_str(), &facts) != 0) {
    // Other errors, such as ENOMEM, do not mean that the path is gone.
    return errno == ENOENT || errno == ENOTDIR || errno == ESTALE;
  }
  return facts.st_dev != device || facts.st_ino != inode;
}

void FolderWatch::check_later() {
  timers_.start(std::chrono::seconds(1), lifeline_.guard([this] { check_paths(); }));
}

void FolderWatch::check_paths() {
  const auto lost = std::make_shared<std::string>();
  commit_.submit(
      [watched = watched_, lost] {
        for (const Watched& each : watched) {
          if (lost->empty() && each.is_lost()) *lost = each.path.string();
        }
      },
      lifeline_.guard([this, lost] {
        if (lost->empty()) return check_later();
        on_lost_("'" + *lost + "' was removed, renamed or hidden by a mount");
      }));
}

}  // namespace coterie
