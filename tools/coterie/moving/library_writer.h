#pragma once

#include <map>
#include <string>

#include "tools/coterie/moving/key_writer.h"
#include "tools/coterie/moving/server.h"

namespace coterie::tool {

/// Loads the libraries of an import into a cluster, or only checks that they fit.
class LibraryWriter {
 public:
  struct Options {
    bool overwrites = false;  ///< if false, a library that exists keeps its code
    bool is_dry_run = false;
  };

  /// In a dry run, `cluster` may be null.
  LibraryWriter(Server* cluster, const Options& options, KeyTally& tally)
      : cluster_(cluster), options_(options), tally_(tally) {}

  /// A library that is refused is only counted. An error means that nothing more can be written.
  [[nodiscard]] Result<void> add(const redis::Saved& saved);

 private:
  Result<void> read_existing();
  /// Returns the reason why the library cannot be imported. The result is empty if it can be.
  [[nodiscard]] std::string objection_to(const Bytes& name, const Bytes& code) const;

  Server* cluster_;
  Options options_;
  KeyTally& tally_;
  bool knows_existing_ = false;
  std::string refusal_;           // the error with which the cluster has answered FUNCTION LIST
  std::map<Bytes, Bytes> codes_;  // the libraries of the cluster, by name
};

}  // namespace coterie::tool
