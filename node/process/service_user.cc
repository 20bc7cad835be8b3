#include "node/process/service_user.h"

#include <grp.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <optional>
#include <system_error>
#include <vector>

#include "node/process/recover_as.h"

namespace coterie {
namespace service_user {
namespace {

namespace fs = std::filesystem;

constexpr const char* packaged_user = "coterie";
constexpr const char* packaged_configuration = "/etc/coterie";

struct User {
  uid_t id = 0;
  gid_t group = 0;
  std::string name;
};

/// Returns the owner of a file, or nullopt if the file is missing or belongs to root.
std::optional<User> owner_of(const fs::path& path) {
  struct stat facts {};
  if (::stat(path.c_str(), &facts) != 0 || facts.st_uid == 0) return std::nullopt;
  if (const auto* known = ::getpwuid(facts.st_uid)) {
    return User{known->pw_uid, known->pw_gid, known->pw_name};
  }
  return User{facts.st_uid, facts.st_gid, std::to_string(facts.st_uid)};
}

std::vector<std::string> entries_of(const fs::path& directory) {
  std::vector<std::string> out;
  std::error_code error;
  for (fs::directory_iterator at(directory, error), end; at != end; at.increment(error)) {
    if (at->path().filename() != "lost+found") out.push_back(at->path().filename());
  }
  return out;
}

std::optional<User> user_of_new(const fs::path& directory, const fs::path& config) {
  std::error_code error;
  fs::path above = directory.parent_path();
  while (above.has_relative_path() && !fs::exists(above, error)) above = above.parent_path();
  if (auto user = owner_of(above)) return user;
  if (auto user = owner_of(config)) return user;
  const auto* known = ::getpwnam(packaged_user);
  if (known == nullptr || config.parent_path() != packaged_configuration) return std::nullopt;
  return User{known->pw_uid, known->pw_gid, known->pw_name};
}

std::unexpected<Error> cannot(const std::string& what) {
  return fail(ErrorCode::io, "cannot " + what + ": " + std::generic_category().message(errno));
}

/// Returns true if the path leads through a symbolic link that does not belong to root. The path
/// must have no loop.
bool has_users_link(const fs::path& whole) {
  fs::path path;
  for (const fs::path& part : whole) {
    path /= part;
    struct stat facts {};
    if (::lstat(path.c_str(), &facts) != 0 || !S_ISLNK(facts.st_mode)) continue;
    std::error_code error;
    const fs::path target = path.parent_path() / fs::read_symlink(path, error);
    if (facts.st_uid != 0 || error || has_users_link(target)) return true;
  }
  return false;
}

/// Makes the directory and the missing ones above it, and gives them to the user.
Result<void> give(const fs::path& directory, const User& user) {
  fs::path path;
  for (const fs::path& part : directory) {
    path /= part;
    const bool is_made = ::mkdir(path.c_str(), 0750) == 0;
    if (!is_made && path != directory) continue;
    if (::lchown(path.c_str(), user.id, user.group) != 0) return cannot("make " + path.string());
  }
  return {};
}

Result<void> check_files(const fs::path& directory, const User& user) {
  auto names = node_data(entries_of(directory));
  names.emplace_back("LOCK");
  for (const std::string& name : names) {
    struct stat facts {};
    if (::lstat((directory / name).c_str(), &facts) != 0 || facts.st_uid != 0) continue;
    return fail(ErrorCode::refused, directory.string() + " belongs to the user " + user.name +
                                        ", but " + name +
                                        " in it belongs to root; name the user who runs the node "
                                        "in `chown -R USER: " +
                                        directory.string() + "`, and try again");
  }
  return {};
}

}  // namespace
}  // namespace service_user

Result<std::string> become_service_user(const std::string& data_directory,
                                        const std::string& config_path) {
  using namespace service_user;
  if (::geteuid() != 0) return "";
  std::error_code error;
  auto directory = fs::weakly_canonical(fs::absolute(data_directory, error), error);
  if (!directory.has_filename()) directory = directory.parent_path();
  auto user = owner_of(directory);
  if (!user && !error && entries_of(directory).empty()) {
    user = user_of_new(directory, fs::absolute(config_path, error).lexically_normal());
    // Otherwise a user could get any empty directory of root's, by pointing a link at it.
    if (user && has_users_link(fs::absolute(data_directory, error))) {
      return fail(ErrorCode::refused,
                  data_directory + " leads to " + directory.string() +
                      " through a symbolic link that is not root's; if that is right, run "
                      "`install -d -o " +
                      user->name + " " + directory.string() + "`, and try again");
    }
    if (auto given = user ? give(directory, *user) : Result<void>(); !given) {
      return std::unexpected(given.error());
    }
  }
  if (!user) return "";
  if (auto fine = check_files(directory, *user); !fine) return std::unexpected(fine.error());
  if (::initgroups(user->name.c_str(), user->group) != 0 || ::setgid(user->group) != 0 ||
      ::setuid(user->id) != 0) {
    return cannot("run as the user " + user->name);
  }
  return user->name;
}

}  // namespace coterie
