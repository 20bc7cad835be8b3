#include "node/process/private_files.h"

#include <fcntl.h>

#include <filesystem>
#include <system_error>
#include <utility>

#include "base/env/posix/memory_secret.h"
#include "base/env/posix/secret_file.h"
#include "base/secret_names.h"
#include "node/common/identity.h"
#include "node/common/secret_files.h"

namespace coterie {
namespace {

Result<void> reseal_secret_file(PosixFileSystem& files, std::span<const SecretKey> keys,
                                const std::string& name) {
  const auto stored = read_file(files, name);
  if (!stored) return std::unexpected(stored.error());
  if (!*stored) return {};
  const auto content = decrypt_secrets(keys, name, **stored);
  if (!content) return std::unexpected(content.error());
  if (keys.empty()) return {};
  if (is_encrypted_file(**stored) && decrypt_secrets(keys.first(1), name, **stored)) return {};
  return replace_private_file(files, name, encrypt_secrets(keys, name, *content));
}

}  // namespace

Result<void> replace_private_file(PosixFileSystem& files, const std::string& name,
                                  BytesView content) {
  const std::string fresh = name + ".new";
  (void)files.remove(fresh);
  // Create the file with mode 0600 here, because FileSystem::open() would make it readable by other
  // users.
  const FileDescriptor created(
      ::open((files.root() + "/" + fresh).c_str(), O_CREAT | O_EXCL | O_WRONLY | O_CLOEXEC, 0600));
  if (created.get() < 0) return fail(ErrorCode::io, "cannot create a file in " + files.root());
  const auto file = files.open(fresh, FileSystem::Mode::read_write);
  if (!file) return std::unexpected(file.error());
  if (auto wrote = (*file)->write_at(0, content); !wrote) return wrote;
  if (auto synced = (*file)->sync(); !synced) return synced;
  if (auto renamed = files.rename(fresh, name); !renamed) return renamed;
  return files.sync_directory("");
}

void remove_private_file(PosixFileSystem& files, const std::string& name) {
  remove_memory_secret(files.root(), name);
  (void)files.remove(name);
  (void)files.remove(name + ".new");
}

void reseal_secret_files(PosixFileSystem& files, std::span<const SecretKey> keys, Log& log) {
  for (const std::string name : {users_file, gossip_keys_file}) {
    (void)files.remove(name + ".new");  // a crash may have left it
    const auto done = reseal_secret_file(files, keys, name);
    if (done) continue;
    log.warn("storage", "this node removes its file `" + name +
                            "`, and gets the content from the cluster: " + done.error().message);
    remove_private_file(files, name);
  }
}

Result<void> load_storage_keys(Config& config) {
  const std::string& path = config.storage.key_file;
  if (path.empty()) return {};
  const auto text = read_secret_file(path);
  if (!text) return fail(ErrorCode::invalid_argument, "storage.key_file: " + text.error().message);
  auto keys = parse_key_file(*text);
  if (!keys)
    return fail(keys.error().code, "storage.key_file: " + path + ": " + keys.error().message);
  config.storage.keys = *std::move(keys);
  return {};
}

void warn_of_key_file(const Config& config, Log& log) {
  const std::string& path = config.storage.key_file;
  if (path.empty()) return;
  if (const auto warning = secret_file_warning(path)) log.warn("storage", *warning);
  std::error_code unknown;
  const auto below = std::filesystem::relative(path, config.node.data_directory, unknown);
  if (!below.empty() && *below.begin() != "..") {
    log.warn("storage",
             "storage.key_file lies in the data directory, so anybody who gets the data also gets "
             "the key; move it to another disk");
  }
}

}  // namespace coterie
