#pragma once

#include <memory>
#include <set>
#include <string>

#include "base/address.h"
#include "base/error.h"
#include "client/core/connections/client_tls.h"
#include "client/options.h"

namespace CLI {
class App;
}

namespace coterie::tool {

/// The settings that a tool uses to connect to nodes and log in. By default, it uses no TLS and
/// does not log in.
struct Access {
  client::TlsOptions tls{};
  client::Account account{};
  std::string password_file{};
  /// The certificates and keys loaded from the files that `tls` names. Null without TLS.
  std::shared_ptr<Tls> loaded_tls{};
  /// The file with the authorities of the nodes' public certificates.
  std::string public_authority{};
  /// Replaces `loaded_tls` at the admin and Redis ports, and also trusts `public_authority`.
  std::shared_ptr<Tls> public_ports_tls{};
  /// Admin addresses that a node has named, and not the user. Such an address gets the password
  /// only after it has shown one of `node_ids`.
  std::set<Address> advertised{};
  std::set<std::string> node_ids{};

  /// Returns true if the user has asked for TLS, but client ports are reached without it.
  [[nodiscard]] bool lacks_client_tls() const {
    return !public_authority.empty() && loaded_tls == nullptr;
  }
};

/// Returns the value of an environment variable, or an empty string if it is not set.
[[nodiscard]] std::string variable_value(const char* name);
/// Adds the options for TLS and accounts, which are the same in all tools.
void add_access_options(CLI::App& command, Access& access);
/// Fills in missing options from environment variables, and reads the TLS and password files. Call
/// this after parsing the command line. Error: invalid_argument.
[[nodiscard]] Result<void> complete_access(Access& access);
/// Refuses the client port of another machine if the user has asked for TLS, but only with a public
/// authority. That port would get the password in plain.
[[nodiscard]] Result<void> check_client_port(const Access& access, const std::string& seed);
/// Returns the first line of a file, and warns on standard error if other users may read the file.
/// A byte-order mark stays: nodes try a password with and without it, and a stored password may
/// have one.
[[nodiscard]] Result<std::string> read_password_file(const std::string& path);

}  // namespace coterie::tool
