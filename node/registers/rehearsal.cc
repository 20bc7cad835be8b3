#include "node/registers/rehearsal.h"

#include <utility>

#include "node/registers/calls.h"

namespace coterie::registers {

void rehearse(const RecordRoles& roles, BytesView key, BytesView partition_key, Call call,
              WallTime now, const StoredRecord& stored) {
  const Bytes record = stored(key);
  if (record.empty()) return;
  auto root = decode_register(key, record);
  if (!root || (root->links.empty() && root->dropped.empty())) return;
  const auto source = [&](const PageName& name) -> Result<Bytes> {
    return stored(page_key(key, name.number));
  };
  Draft draft(*std::move(root),
              {.roles = roles, .now = now, .key = key, .source = source, .probes = true});
  Calls calls(Bytes(partition_key), 0);
  calls.add(std::move(call));
  calls.begin_round();
  if (calls.run(draft) == Calls::Next::propose) draft.erase_dropped();
}

}  // namespace coterie::registers
