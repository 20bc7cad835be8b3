#include "base/env/posix/network_cut.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include <cerrno>
#include <system_error>
#include <utility>

#include "base/env/posix/file_descriptor.h"

namespace coterie {

Result<std::shared_ptr<const NetworkCut>> NetworkCut::open(const std::string& path,
                                                           std::uint16_t own_port) {
  const auto refuse = [&path](const std::string& why) {
    return fail(ErrorCode::io, std::string(network_cut_variable) + ": " + path + ": " + why +
                                   "; only `cluster-admin local` should set this variable");
  };
  const FileDescriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  struct stat status {};
  if (!file.is_open() || ::fstat(file.get(), &status) < 0) {
    return refuse(std::generic_category().message(errno));
  }
  if (std::cmp_not_equal(status.st_size, network_cut_bytes)) return refuse("its size is wrong");
  void* sides = ::mmap(nullptr, network_cut_bytes, PROT_READ, MAP_SHARED, file.get(), 0);
  if (sides == MAP_FAILED) return refuse(std::generic_category().message(errno));
  return std::shared_ptr<const NetworkCut>(
      new NetworkCut(static_cast<const std::uint8_t*>(sides), own_port));
}

NetworkCut::~NetworkCut() {
  ::munmap(const_cast<std::uint8_t*>(sides_), network_cut_bytes);
}

}  // namespace coterie
