#include "storage/values/value_reader.h"

namespace coterie {

Result<bool> ValueReader::read(const ValueReference& reference, Bytes& out) {
  Slot& slot = slots_[reference.file % slots_.size()];
  if (slot.file == nullptr || slot.number != reference.file) {
    slot = {};
    auto file =
        files_.open(directory_ + "/" + value_file_name(reference.file), FileSystem::Mode::read);
    if (!file && file.error().code == ErrorCode::not_found) return false;
    if (!file && file.error().code == ErrorCode::corrupt) return std::unexpected(file.error());
    if (!file) return fail(ErrorCode::io, file.error().message);
    slot = {.number = reference.file, .file = *std::move(file)};
  }
  if (auto done = slot.file->read_into(reference.offset, reference.size, out); !done) {
    return fail(ErrorCode::corrupt, done.error().message);
  }
  return out.size() == reference.size;
}

void ValueReader::close(std::uint64_t file) {
  if (Slot& slot = slots_[file % slots_.size()]; slot.number == file) slot = {};
}

}  // namespace coterie
