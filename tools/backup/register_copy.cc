#include "tools/backup/register_copy.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

namespace coterie::backup {
namespace {

/// The register's head at the start and at the end of one pass. A pass reads through the register,
/// which may take several requests. If the two revisions differ, the register changed meanwhile.
struct Pass {
  wire::RegisterHead first;
  wire::RegisterHead last;
};

Result<void> save_steps(BytesView register_key, BytesView steps, PatchWriter& patch) {
  for (ByteReader reader(steps); reader.left() > 0;) {
    wire::PatchStep step = wire::read_step(reader);
    if (!reader.ok()) return fail(ErrorCode::corrupt, "a node sent a malformed step");
    const Bytes key = record_key(register_key, step.key);
    step.key = key;
    if (auto added = patch.add(step); !added) return added;
  }
  return patch.flush();
}

Result<Pass> read_pass(const RegisterCopy& copy, wire::ChangesRead read, bool is_paced,
                       Blocks& out) {
  PatchWriter patch(out);
  Pass pass;
  Bytes from;
  do {
    if (is_paced) copy.pace.wait();
    read.from = from;
    const auto bytes = copy.read(read);
    const auto reply = bytes ? wire::decode_changes_reply(*bytes) : std::unexpected(bytes.error());
    if (!reply) return std::unexpected(reply.error());
    copy.pace.count(bytes->size());
    if (auto saved = save_steps(copy.key, reply->patch, patch); !saved) {
      return std::unexpected(saved.error());
    }
    if (from.empty()) pass.first = reply->head;
    pass.last = reply->head;
    from = reply->next;
  } while (!from.empty());
  return pass;
}

}  // namespace

Result<void> pass_on(BytesView key, const RegisterSnapshot& snapshot, Items& known,
                     const ItemSink& sink) {
  if (snapshot.head.records == 0) return {};
  if (auto taken = sink({.key = key, .value = wire::encode(snapshot.head)}); !taken) return taken;
  return patched(snapshot.patches, &known)->drain([&](const Item& item) -> Result<void> {
    if (item.key.starts_with(key)) return sink(item);
    return fail(ErrorCode::corrupt, "a partition key does not match the backup before");
  });
}

Result<void> copy_register(const RegisterCopy& copy, const ItemSink& sink) {
  const auto snapshot = read_register(copy);
  if (!snapshot) return std::unexpected(snapshot.error());
  return pass_on(copy.key, *snapshot, copy.known, sink);
}

wire::ChangesRead first_read(BytesView key, Items& known) {
  wire::ChangesRead read{.bytes = limits::backup_answer_bytes};
  if (const auto old = known.seek(key); old && old->key == key) {
    if (const auto head = wire::decode_register_head(old->value)) {
      read.page_version = head->page_version;
    }
  }
  return read;
}

Result<RegisterSnapshot> read_register(const RegisterCopy& copy) {
  wire::ChangesRead read = first_read(copy.key, copy.known);
  std::vector<Blocks> patches;
  for (Blocks patch = copy.scratch; patches.size() < limits::backup_passes;
       patch.begin = patch.end) {
    // Only the first pass over the register waits for the rate limit. Later passes run at full
    // speed, to catch up with concurrent writes. What they read still counts towards the limit, so
    // the backup pauses longer afterwards.
    const auto pass = read_pass(copy, read, patches.empty(), patch);
    if (!pass) return std::unexpected(pass.error());
    patches.push_back(patch);
    if (pass->first.revision == pass->last.revision) {
      return RegisterSnapshot{pass->first, std::move(patches)};
    }
    read.page_version = pass->first.page_version;
    read.bytes = std::min<std::uint64_t>(2 * read.bytes, limits::backup_answer_bytes_most);
  }
  return fail(ErrorCode::overloaded,
              "a partition key changes faster than this machine can fetch the changes; run the "
              "backup on a machine with a faster connection to the cluster");
}

}  // namespace coterie::backup
