#pragma once

#include <memory>
#include <string>

#include "base/error.h"
#include "client/client_tls.h"
#include "client/options.h"

namespace CLI {
class App;
}

namespace coterie::tool {

/// Says how a tool connects to nodes and logs in. The default is without TLS and without an
/// account.
struct Access {
  client::TlsOptions tls{};
  client::Account account{};
  std::string password_file{};
  std::shared_ptr<Tls> loaded_tls{};  ///< the content of the files in `tls`; null without TLS
};

/// Adds the options for TLS and accounts, which are the same in all tools.
void add_access_options(CLI::App& command, Access& access);
/// Takes options that the user did not type from environment variables, and reads the TLS and
/// password files. Call it after the command line was read. Error: invalid_argument.
[[nodiscard]] Result<void> complete_access(Access& access);
/// Returns the first line of a file, which must pass check_secret_file().
[[nodiscard]] Result<std::string> read_password_file(const std::string& path);

}  // namespace coterie::tool
