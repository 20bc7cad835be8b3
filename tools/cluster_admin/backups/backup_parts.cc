#include "tools/cluster_admin/backups/backup_parts.h"

#include <array>
#include <chrono>
#include <cstdio>
#include <ctime>
#include <filesystem>
#include <utility>

#include "base/env/posix/paths.h"
#include "base/env/posix/posix_file.h"
#include "base/env/posix/secret_file.h"
#include "tools/cluster_admin/views/json.h"

namespace coterie::admin_tool {

int backup_error(const Options& options, Error error, const std::string& more) {
  if (!more.empty()) error.message += "\n" + more;
  return complain(options, error.code == ErrorCode::unavailable ? exit_unreachable : exit_degraded,
                  error);
}

backup::Progress progress_of(std::string work) {
  using Steady = std::chrono::steady_clock;
  return [work = std::move(work), last = Steady::now()](double share) mutable {
    if (Steady::now() - last < std::chrono::seconds(2)) return;
    last = Steady::now();
    std::fprintf(stderr, "%s: %.1f %%\n", work.c_str(), 100 * share);
  };
}

void add_rate_option(OptionList& list, int& megabytes) {
  list.add("--rate", megabytes,
           "the most megabytes of records a second, or 0 for no limit; the default is " +
               std::to_string(megabytes));
}

std::expected<backup::Pace, int> pace_of(const Options& options, int megabytes) {
  if (megabytes < 0) return std::unexpected(usage_error(options, "--rate cannot be negative"));
  if (megabytes >= 100'000) {
    complain(options, exit_well,
             "warning: --rate counts megabytes per second, not bytes, so " +
                 std::to_string(megabytes) + " limits nothing");
  }
  return backup::Pace(static_cast<std::uint64_t>(megabytes) * 1'000'000);
}

void add_key_option(OptionList& list, std::string& key_file) {
  list.add("--key-file", key_file,
           "a file with keys for encrypted backups, one a line; `openssl rand -hex 32` makes one. "
           "The first key encrypts, and each may decrypt",
           {.may_be_empty = false});
}

std::expected<std::vector<SecretKey>, int> keys_of(const Options& options,
                                                   const std::string& key_file) {
  if (key_file.empty()) return {};
  const auto refuse = [&](const std::string& why) {
    return std::unexpected(backup_error(
        options, {.code = ErrorCode::invalid_argument, .message = "--key-file: " + why}));
  };
  const auto text = read_secret_file(key_file);
  if (!text) return refuse(text.error().message);
  auto keys = parse_key_file(*text);
  if (!keys) return refuse(key_file + ": " + keys.error().message);
  if (const auto warning = secret_file_warning(key_file))
    complain(options, exit_well, "warning: " + *warning);
  return *std::move(keys);
}

std::expected<client::Client, int> connect_client(const Options& options) {
  const auto asked = ask(options, "/v1/members");
  if (!asked) return std::unexpected(asked.error());
  client::Options wanted{.seeds = {},
                         .deadline = limits::backup_patience,
                         .retry = {.read_attempt = std::chrono::seconds(5)},
                         .tls = options.access.tls,
                         .account = options.access.account,
                         .keeps_password_local = options.access.lacks_client_tls()};
  const auto members = Json::parse(asked->body);
  for (const auto& node : members.at("nodes")) {
    wanted.seed_ids.push_back(node.at("id").get<std::string>());
    if (node.at("member") != true || node.at("state") != "alive") continue;
    if (wanted.seeds.size() == limits::client_seeds) break;
    wanted.seeds.push_back(node.at("addresses").at("client").get<std::string>());
    if (const auto safe = tool::check_client_port(options.access, wanted.seeds.back()); !safe)
      return std::unexpected(backup_error(options, safe.error()));
  }
  auto connected = client::Client::connect(wanted);
  if (!connected) return std::unexpected(backup_error(options, connected.error()));
  return *std::move(connected);
}

std::expected<Backups, int> find_backups(const Options& options, const std::string& directory,
                                         const std::string& key_file) {
  auto keys = keys_of(options, key_file);
  if (!keys) return std::unexpected(keys.error());
  const Error none{.code = ErrorCode::not_found, .message = "there is no backup in " + directory};
  if (auto fit = check_directory_argument(directory); !fit) {
    return std::unexpected(
        backup_error(options, fit.error(), "Name the directory that has the backups."));
  }
  // Check first that the directory exists, because PosixFileSystem::open() would create it.
  if (std::error_code error; !std::filesystem::exists(directory, error) && !error) {
    return std::unexpected(backup_error(options, none));
  }
  auto files = PosixFileSystem::open(directory);
  if (!files) return std::unexpected(backup_error(options, files.error()));
  auto numbers = backup::Directory(**files).numbers();
  if (!numbers) return std::unexpected(backup_error(options, numbers.error()));
  if (numbers->empty()) return std::unexpected(backup_error(options, none));
  return Backups{
      .files = *std::move(files), .numbers = *std::move(numbers), .keys = *std::move(keys)};
}

Result<void> verify_files(const backup::Chain& chain) {
  for (const backup::Blocks& patch : chain.patches) {
    if (auto fine = backup::verify_blocks(patch, progress_of("reading " + patch.name)); !fine) {
      return fine;
    }
  }
  return {};
}

std::string utc_text(std::int64_t wall_ms) {
  const std::time_t seconds = wall_ms / 1000;
  std::tm parts{};
  gmtime_r(&seconds, &parts);
  std::array<char, 40> text{};
  return {text.data(), std::strftime(text.data(), text.size(), "%F %T UTC", &parts)};
}

}  // namespace coterie::admin_tool
