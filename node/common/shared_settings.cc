#include "node/common/shared_settings.h"

#include <algorithm>

#include "base/codec.h"

namespace coterie {

Bytes encode_settings(const SharedSettings& settings) {
  Bytes out;
  ByteWriter writer(out);
  writer.varint(settings.values.size());
  for (const auto& [name, value] : settings.values) {
    writer.sized(name);
    writer.sized(value);
  }
  for (const auto* names : {&settings.redis.databases, &settings.redis.atomic}) {
    writer.varint(names->size());
    for (const std::string& name : *names) writer.sized(name);
  }
  writer.u8(settings.redis.states_databases ? 1 : 0);
  writer.u8(settings.redis.states_atomic ? 1 : 0);
  return out;
}

Result<SharedSettings> decode_settings(BytesView bytes) {
  ByteReader reader(bytes);
  SharedSettings out;
  for (std::uint64_t left = reader.varint(); left > 0 && reader.ok(); --left) {
    const BytesView name = reader.sized();
    out.values[std::string(name)] = reader.sized();
  }
  for (auto* names : {&out.redis.databases, &out.redis.atomic}) {
    for (std::uint64_t left = reader.varint(); left > 0 && reader.ok(); --left) {
      names->emplace_back(reader.sized());
    }
  }
  out.redis.states_databases = reader.u8() != 0;
  out.redis.states_atomic = reader.u8() != 0;
  // Ignore any remaining bytes: newer versions may append more fields.
  if (!reader.ok()) return fail(ErrorCode::corrupt, "the settings of a member are malformed");
  return out;
}

RedisFiles redis_files(const RingView& view) {
  RedisFiles out;
  for (const Member& member : view.epoch->members()) {
    const PeerView* peer = view.peer(member.id);
    if (peer == nullptr || peer->settings == nullptr) {
      out.is_complete = false;
      if (peer != nullptr && peer->has_unknown_settings()) out.is_fetching = true;
      continue;
    }
    const redis::FileSettings& settings = peer->settings->redis;
    if (settings.databases.empty()) continue;
    auto file = std::ranges::find(out.files, settings, &redis::NodeFile::settings);
    if (file == out.files.end()) file = out.files.insert(file, {.settings = settings, .nodes = {}});
    file->nodes.push_back(member.id);
  }
  return out;
}

}  // namespace coterie
