#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <vector>

#include "base/error.h"
#include "tools/cli/access.h"

/// A profile is a file that names a cluster and says how to log in there. See
/// docs/guides/accounts.md, "A profile".
namespace coterie::tool {

/// The port of a node that a tool talks to.
enum class NodePort : std::uint8_t { client, admin };
using AddressTexts = std::vector<std::string>;

/// The name of the profile in the directory of a local cluster.
inline constexpr const char* local_profile_file = "profile.toml";

struct Profile {
  std::string path;
  AddressTexts seeds{};
  AddressTexts admin{};
  Access access{};

  [[nodiscard]] const AddressTexts& addresses(NodePort port) const {
    return port == NodePort::client ? seeds : admin;
  }
};

/// Reads a profile. Error: invalid_argument, which names the file and the line.
[[nodiscard]] Result<Profile> read_profile(const std::filesystem::path& path);
/// Reads the profile that --profile (`typed`) or COTERIE_PROFILE names, or else the one in the
/// usual place. If there is none in the usual place, returns a profile without settings.
[[nodiscard]] Result<Profile> chosen_profile(const std::string& typed);
void add_profile_option(CLI::App& command, std::string& typed);

/// Returns the addresses to use: `typed`, or else those of the environment, or else those of the
/// profile. The list is empty if nothing names any.
///
/// If the profile names all these addresses, its settings fill the gaps that options and variables
/// leave in `access`. Otherwise they are not used, because another cluster must not get them. Call
/// complete_access() afterwards. Error: invalid_argument if the profile lacks addresses for `port`.
[[nodiscard]] Result<AddressTexts> apply_profile(const Profile& profile, NodePort port,
                                                 const AddressTexts& typed, Access& access);

/// Returns the default address. If it belongs to a local cluster that runs, returns the addresses
/// of all its nodes, so that the tools also work while node 1 is down.
[[nodiscard]] AddressTexts usual_addresses(NodePort port);

}  // namespace coterie::tool
