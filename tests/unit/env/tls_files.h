#pragma once

#include <cstdlib>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <string>

#include "base/check.h"
#include "base/env/tls/tls.h"
#include "tools/cluster_admin/certificates/certificates.h"

namespace coterie::test {

/// An authority that writes its certificates into a temporary directory.
class TlsFiles {
 public:
  using Kind = admin_tool::Holder::Kind;

  explicit TlsFiles(const std::string& cluster = "shop")
      : cluster_(cluster),
        authority_(admin_tool::make_authority(cluster, hours(-9, 9000)).value()) {
    check(::mkdtemp(directory_.data()) != nullptr, "a temporary directory can be made");
    write("authority.crt", authority_.certificate);
  }
  TlsFiles(const TlsFiles&) = delete;
  TlsFiles& operator=(const TlsFiles&) = delete;
  ~TlsFiles() { std::filesystem::remove_all(directory_); }

  /// Both numbers count from now.
  static admin_tool::Validity hours(int from, int until) {
    return {std::time(nullptr) + from * 3600, std::time(nullptr) + until * 3600};
  }
  [[nodiscard]] std::string authority() const { return directory_ + "/authority.crt"; }

  /// Makes a key and a certificate for 127.0.0.1, and returns settings that use them.
  TlsSettings issue(const std::string& name, Kind kind = Kind::node,
                    admin_tool::Validity validity = hours(-1, 1)) {
    const admin_tool::Holder holder{
        kind, name, {"127.0.0.1"}, admin_tool::make_private_key().value()};
    return {.authority = authority(),
            .certificate =
                write(name + ".crt", issue_certificate(authority_, holder, validity).value()),
            .key = write(name + ".key", holder.key),
            .cluster = cluster_};
  }

  /// Returns the path of the file.
  std::string write(const std::string& name, const std::string& text) {
    std::string path = directory_ + "/" + name;
    std::ofstream(path) << text;
    std::filesystem::permissions(path, std::filesystem::perms(0600));
    return path;
  }

 private:
  std::string directory_ = std::filesystem::temp_directory_path() / "coterie-XXXXXX";
  std::string cluster_;
  admin_tool::Authority authority_;
};

}  // namespace coterie::test
