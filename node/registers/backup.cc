#include "node/registers/backup.h"

#include <algorithm>

#include "base/limits/backup_limits.h"
#include "base/wire/backup.h"

namespace coterie::registers {
namespace {

/// Builds a patch that turns a register's records in the previous backup into its current records.
class ChangedPages {
 public:
  ChangedPages(Draft& draft, const wire::ChangesRead& read)
      : draft_(draft),
        // If the backup has a higher page version than the register, the register must have been
        // erased since that backup. All pages then count as changed.
        known_version_(read.page_version <= draft.page_counter() ? read.page_version : 0),
        bytes_(std::min<std::uint64_t>(read.bytes, limits::backup_answer_bytes_most)),
        first_(draft.position(read.from)) {}

  [[nodiscard]] Bytes reply() {
    if (!draft_.is_stuck()) visit(draft_.pages().root(), 0);
    return wire::encode(wire::ChangesReply{.head = {.revision = draft_.revision(),
                                                    .page_version = draft_.page_counter(),
                                                    .records = draft_.size()},
                                           .next = next_,
                                           .patch = patch_});
  }

 private:
  /// Adds the subtree at `page` to the patch. `index` is the position of the subtree's first record
  /// within the register.
  void visit(const Page& page, std::size_t index) {
    for (const RegisterEntry& entry : page.entries) {
      if (index++ < first_) continue;
      if (patch_.size() > bytes_) {
        next_ = entry.sort_key;
        return;
      }
      append_record(patch_, entry);
    }
    for (const PageLink& link : page.links) {
      // Do not stop at the first page that is not loaded. Collect several such pages, so that they
      // can be fetched in one round trip.
      if (!next_.empty() || draft_.pages().missing().size() >= limits::register_step) return;
      if (index + link.records > first_) follow(page, link, index);
      index += link.records;
    }
  }

  void follow(const Page& page, const PageLink& link, std::size_t index) {
    if (index >= first_ && link.page.version <= known_version_) {
      // The patch needs the key at which this child page begins. A page stores that key for every
      // child but the first, so for the first child use the key of its first record.
      const BytesView from = &link == page.links.data() ? draft_.at(index).sort_key : link.from;
      return wire::append_step(patch_, {.kept = link.records, .key = from});
    }
    const auto height = static_cast<std::uint8_t>(page.height - 1);
    if (const Page* below = draft_.pages().read(link.page, height)) visit(*below, index);
  }

  Draft& draft_;
  std::uint64_t known_version_;
  std::uint64_t bytes_;
  // The position within the register of the first record that the backup asks for.
  std::size_t first_;
  Bytes patch_;
  BytesView next_;
};

}  // namespace

void append_record(Bytes& patch, const RegisterEntry& entry) {
  const Bytes value = wire::encode(wire::RegisterRecord{
      .expires_ms = entry.expires_ms, .owns = entry.owns, .value = entry.value});
  wire::append_step(patch, {.key = entry.sort_key, .value = value});
}

Result<Bytes> run_backup(Draft& draft, BytesView arguments) {
  const auto read = wire::decode_changes_read(arguments);
  if (!read) return std::unexpected(read.error());
  return ChangedPages(draft, *read).reply();
}

Result<Bytes> run_restore(Draft& draft, BytesView arguments) {
  for (ByteReader reader(arguments); reader.left() > 0;) {
    const wire::PatchStep step = wire::read_step(reader);
    const auto record = wire::decode_register_record(step.value);
    if (!record) return std::unexpected(record.error());
    draft.put(step.key, record->value, record->expires_ms, record->owns);
  }
  return Bytes();
}

}  // namespace coterie::registers
