#pragma once

#include <algorithm>
#include <map>
#include <utility>

#include "base/env/file.h"

namespace coterie::backup {

/// One directory in memory, whose bytes a test can see and damage.
struct MemoryFiles final : FileSystem {
  struct Open final : File {
    Open(MemoryFiles& owner, std::string path) : files(owner), name(std::move(path)) {}
    [[nodiscard]] Result<Bytes> read_at(std::uint64_t offset, std::size_t count) const override {
      return bytes().substr(std::min<std::size_t>(offset, bytes().size()), count);
    }
    Result<void> write_at(std::uint64_t offset, BytesView more) override {
      if (auto fine = files.use_disk(); !fine) return fine;
      bytes().resize(std::max<std::size_t>(bytes().size(), offset));
      bytes().replace(offset, more.size(), more);
      return {};
    }
    Result<void> sync() override { return files.use_disk(); }
    Result<void> preallocate(std::uint64_t /*size*/) override { return {}; }
    [[nodiscard]] Result<std::uint64_t> size() const override { return bytes().size(); }
    Result<void> punch(std::uint64_t /*offset*/, std::uint64_t /*size*/) override {
      return fail(ErrorCode::refused, "files in memory have no holes");
    }
    [[nodiscard]] Result<std::uint64_t> names() const override { return 1; }
    [[nodiscard]] Bytes& bytes() const { return files.all.at(name); }

    MemoryFiles& files;
    std::string name;
  };

  Result<std::unique_ptr<File>> open(const std::string& path, Mode mode) override {
    if (mode == Mode::create) all[path];
    if (!all.contains(path)) return fail(ErrorCode::not_found, path);
    return std::make_unique<Open>(*this, path);
  }
  [[nodiscard]] Result<std::vector<std::string>> list(const std::string& /*path*/) const override {
    std::vector<std::string> names;
    names.reserve(all.size());
    for (const auto& [name, bytes] : all) names.push_back(name);
    return names;
  }
  Result<void> remove(const std::string& path) override {
    all.erase(path);
    return {};
  }
  Result<void> rename(const std::string& from, const std::string& to) override {
    all[to] = all.at(from);
    return remove(from);
  }
  Result<void> link(const std::string& /*from*/, const std::string& /*to*/) override {
    return fail(ErrorCode::refused, "files in memory have no links");
  }
  Result<void> make_directory(const std::string& /*path*/) override { return {}; }
  Result<void> sync_directory(const std::string& /*path*/) override { return {}; }
  [[nodiscard]] Result<std::uint64_t> free_bytes() const override { return 0; }

  Result<void> use_disk() {
    if (operations_left-- == 0) return fail(ErrorCode::read_only, "the disk is full");
    return {};
  }

  std::map<std::string, Bytes> all;
  int operations_left = -1;  ///< one write or sync fails after this many; negative for none
};

}  // namespace coterie::backup
