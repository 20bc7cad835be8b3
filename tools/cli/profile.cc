#include "tools/cli/profile.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <optional>
#include <string_view>
#include <system_error>
#include <thread>
#include <utility>

#include <toml++/toml.h>
#include <CLI/CLI.hpp>

#include "base/address.h"
#include "base/env/posix/file_descriptor.h"
#include "base/env/posix/secret_file.h"
#include "tools/cli/seed_list.h"

namespace coterie::tool {
namespace profiles {
namespace {

namespace fs = std::filesystem;

constexpr const char* all_keys =
    "seeds, admin, tls_authority, tls_public_authority, tls_certificate, tls_key, user and "
    "password_file";

std::unexpected<Error> wrong(std::string why) {
  return fail(ErrorCode::invalid_argument, std::move(why));
}

Result<AddressTexts> addresses_in(const toml::node& value) {
  std::string list = value.value_or("");
  if (const auto* entries = value.as_array()) {
    for (const auto& entry : *entries) list += entry.value_or(std::string("?")) + ",";
  }
  AddressTexts out;
  for (const std::string& text : split_seeds(list)) {
    const auto address = Address::parse(text);
    if (!address) return std::unexpected(address.error());
    out.push_back(address->text());
  }
  if (out.empty()) return wrong(R"(write a list of addresses, as in ["HOST:PORT", "HOST:PORT"])");
  return out;
}

/// A path in a profile is relative to the profile, so that it works in every directory.
std::string located(const std::string& text, const fs::path& profile) {
  if (text.starts_with("~/")) return variable_value("HOME") + text.substr(1);
  return profile.parent_path() / text;
}

Result<void> take(std::string_view key, const toml::node& value, Profile& out) {
  if (key == "seeds" || key == "admin") {
    auto addresses = addresses_in(value);
    if (!addresses) return std::unexpected(addresses.error());
    (key == "seeds" ? out.seeds : out.admin) = *std::move(addresses);
    return {};
  }
  Access& access = out.access;
  const std::array<std::pair<std::string_view, std::string*>, 6> texts = {
      {{"tls_authority", &access.tls.authority},
       {"tls_public_authority", &access.public_authority},
       {"tls_certificate", &access.tls.certificate},
       {"tls_key", &access.tls.key},
       {"user", &access.account.user},
       {"password_file", &access.password_file}}};
  for (const auto& [name, place] : texts) {
    if (name != key) continue;
    const std::string text = value.value_or("");
    if (text.empty()) return wrong("write a text in quotes, or leave the line out");
    *place = key == "user" ? text : located(text, out.path);
    return {};
  }
  return wrong(std::string("there is no such setting; a profile has ") + all_keys);
}

bool has_settings(const Access& access) {
  return !(access.tls.authority + access.tls.certificate + access.tls.key + access.account.user +
           access.password_file + access.public_authority)
              .empty();
}

bool names_all(const AddressTexts& named, const AddressTexts& wanted) {
  return std::ranges::all_of(wanted, [&named](const std::string& text) {
    const auto address = Address::parse(text);
    return address && std::ranges::count(named, address->text()) > 0;
  });
}

/// Copies the settings that the user has not given from the profile to `access`. If the user has
/// named another account or a certificate, only the profile's certificate authority is copied.
void lend(const Access& stored, Access& access) {
  const auto given = [](const std::string& option, const char* name) {
    return option.empty() ? variable_value(name) : option;
  };
  if (given(access.tls.authority, "COTERIE_TLS_AUTHORITY").empty()) {
    access.tls.authority = stored.tls.authority;
  }
  if (given(access.public_authority, "COTERIE_TLS_PUBLIC_AUTHORITY").empty()) {
    access.public_authority = stored.public_authority;
  }
  const std::string user = given(access.account.user, "COTERIE_USER");
  const bool is_other_user = !user.empty() && user != stored.account.user;
  if (is_other_user || !given(access.tls.certificate, "COTERIE_TLS_CERTIFICATE").empty()) return;
  access.tls.certificate = stored.tls.certificate;
  if (given(access.tls.key, "COTERIE_TLS_KEY").empty()) access.tls.key = stored.tls.key;
  access.account.user = stored.account.user;
  const bool has_password = !given(access.password_file, "COTERIE_PASSWORD_FILE").empty() ||
                            !variable_value("COTERIE_PASSWORD").empty();
  if (!has_password) access.password_file = stored.password_file;
}

/// Returns the profile of the local cluster in which this process is a node, if it is one, belongs
/// to this user, and shares this process's network.
std::optional<Profile> local_profile_of(const fs::path& process) {
  std::error_code error;
  const fs::path folder = fs::read_symlink(process / "cwd", error);
  if (error || !folder.filename().string().starts_with("node")) return std::nullopt;
  const fs::path program = fs::read_symlink(process / "exe", error);
  struct stat facts {};
  if (!program.filename().string().starts_with("coterie-node") ||
      ::stat(process.c_str(), &facts) != 0 || facts.st_uid != ::geteuid() ||
      fs::read_symlink(process / "ns/net", error) != fs::read_symlink("/proc/self/ns/net", error)) {
    return std::nullopt;
  }
  auto profile = read_profile(folder.parent_path() / local_profile_file);
  return profile ? std::optional(*std::move(profile)) : std::nullopt;
}

/// Returns true if a program listens at this port of 127.0.0.1, and goes on doing so. A node that
/// has just been killed keeps its port for a moment.
bool stays_in_use(std::uint16_t port) {
  sockaddr_in place{};
  place.sin_family = AF_INET;
  place.sin_port = htons(port);
  place.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  for (int tries = 0; tries < 10; ++tries) {
    const FileDescriptor probe(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
    // With SO_REUSEADDR only a listener is in the way, and the probe hinders nobody.
    const int reuse = 1;
    ::setsockopt(probe.get(), SOL_SOCKET, SO_REUSEADDR, &reuse, sizeof reuse);
    if (::bind(probe.get(), reinterpret_cast<const sockaddr*>(&place), sizeof place) == 0) {
      return false;
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(30));
  }
  return true;
}

}  // namespace
}  // namespace profiles

Result<Profile> read_profile(const std::filesystem::path& path) {
  using profiles::wrong;
  Profile out{.path = path};
  if (auto fit = check_trusted_file(out.path); !fit) {
    return wrong("the profile " + fit.error().message);
  }
  const auto line = [&out](const toml::source_region& where) {
    return out.path + ":" + std::to_string(where.begin.line) + ": ";
  };
  toml::table file;
  try {
    file = toml::parse_file(out.path);
  } catch (const toml::parse_error& error) {
    return wrong(line(error.source()) + "a profile must be TOML: " + error.what());
  }
  for (const auto& [key, value] : file) {
    if (auto taken = profiles::take(key.str(), value, out); !taken) {
      return wrong(line(key.source()).append(key.str()).append(": " + taken.error().message));
    }
  }
  if (!out.access.password_file.empty() && out.access.account.user.empty()) {
    return wrong(out.path + ": password_file needs user");
  }
  return out;
}

Result<Profile> chosen_profile(const std::string& typed) {
  const std::string named = typed.empty() ? variable_value("COTERIE_PROFILE") : typed;
  if (!named.empty()) return read_profile(named);
  std::string folder = variable_value("XDG_CONFIG_HOME");
  if (folder.empty() && !variable_value("HOME").empty())
    folder = variable_value("HOME") + "/.config";
  const std::string usual = folder + "/coterie/profile.toml";
  std::error_code error;
  if (folder.empty() || !std::filesystem::exists(usual, error)) return Profile();
  return read_profile(usual);
}

void add_profile_option(CLI::App& command, std::string& typed) {
  command
      .add_option("--profile", typed,
                  "file with the cluster's addresses and the settings for TLS and accounts; or set "
                  "COTERIE_PROFILE; the default is ~/.config/coterie/profile.toml")
      ->type_name("FILE")
      ->check([](const std::string& text) { return text.empty() ? "must not be empty" : ""; });
}

Result<AddressTexts> apply_profile(const Profile& profile, NodePort port, const AddressTexts& typed,
                                   Access& access) {
  const bool is_client = port == NodePort::client;
  const std::string key = is_client ? "seeds" : "admin";
  const AddressTexts& named = profile.addresses(port);
  const bool has_settings = profiles::has_settings(profile.access);
  AddressTexts out = typed;
  if (out.empty()) {
    out = split_seeds(variable_value(is_client ? "COTERIE_SEEDS" : "COTERIE_ADMIN"));
  }
  if (out.empty()) out = named;
  if (out.empty() && (has_settings || !profile.seeds.empty() || !profile.admin.empty())) {
    return profiles::wrong(profile.path + " names no address for this tool; add the line " + key +
                           (is_client ? R"( = ["HOST:7400"])" : R"( = ["HOST:7403"])"));
  }
  if (!has_settings) return out;
  if (profiles::names_all(named, out)) {
    profiles::lend(profile.access, access);
  } else {
    std::fprintf(stderr,
                 "note: the settings for TLS and accounts in %s are not used, because they are "
                 "only for the addresses in its line `%s`\n",
                 profile.path.c_str(), key.c_str());
  }
  return out;
}

AddressTexts usual_addresses(NodePort port) {
  const std::uint16_t number = port == NodePort::client ? 7400 : 7403;
  const std::string usual = "127.0.0.1:" + std::to_string(number);
  AddressTexts found;
  std::error_code error;
  for (std::filesystem::directory_iterator at("/proc", error), end; at != end;
       at.increment(error)) {
    const auto profile = profiles::local_profile_of(at->path());
    if (!profile || std::ranges::count(profile->addresses(port), usual) == 0) continue;
    found = profile->addresses(port);
    if (std::filesystem::read_symlink(at->path() / "cwd", error).filename() == "node1")
      return found;
  }
  // Node 1 is down. Whoever has its port now, such as a tunnel, belongs to another cluster.
  return found.empty() || profiles::stays_in_use(number) ? AddressTexts{usual} : found;
}

}  // namespace coterie::tool
