#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <string>
#include <vector>

#include "client/client.h"
#include "tools/backup/directory.h"
#include "tools/backup/pace.h"
#include "tools/cluster_admin/command.h"

/// Helpers for the commands `backup`, `restore` and `verify-backup`. If a helper returns an exit
/// code as its error, it has already printed the reason.
namespace coterie::admin_tool {

inline constexpr const char* restore_again =
    "No bucket was replaced. You can run the command again.";

/// Prints the error, followed by the extra line `more` if it is not empty. Returns the exit code
/// for the error.
int backup_error(const Options& options, Error error, const std::string& more = {});
/// Returns a function that prints progress on standard error, at most every two seconds.
[[nodiscard]] backup::Progress progress_of(std::string work);

void add_rate_option(OptionList& list, int& megabytes);
[[nodiscard]] std::expected<backup::Pace, int> pace_of(const Options& options, int megabytes);

void add_key_option(OptionList& list, std::string& key_file);
/// Reads the keys that --key-file names. Returns no keys if the option was not given.
[[nodiscard]] std::expected<std::vector<SecretKey>, int> keys_of(const Options& options,
                                                                 const std::string& key_file);

/// Creates a client that is connected to the cluster. On failure, returns the exit code.
[[nodiscard]] std::expected<client::Client, int> connect_client(const Options& options);

/// A directory that has at least one backup.
struct Backups {
  std::unique_ptr<FileSystem> files;
  std::vector<std::uint64_t> numbers;
  std::vector<SecretKey> keys;

  [[nodiscard]] Result<backup::Chain> open(std::uint64_t number) const {
    return backup::Directory(*files, keys).open(number);
  }
};
[[nodiscard]] std::expected<Backups, int> find_backups(const Options& options,
                                                       const std::string& directory,
                                                       const std::string& key_file);
/// Verifies the checksums in all files that the backup needs.
[[nodiscard]] Result<void> verify_files(const backup::Chain& chain);

/// Formats a wall-clock time, for example as "2026-03-01 14:30:00 UTC".
[[nodiscard]] std::string utc_text(std::int64_t wall_ms);

}  // namespace coterie::admin_tool
