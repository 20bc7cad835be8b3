#include "node/ports/redis/commands/permits.h"

#include <algorithm>

#include "base/codec.h"
#include "node/ports/redis/commands/server.h"

namespace coterie::redis {
namespace {

template <class Test>
bool any_permit(BytesView permits, Test test) {
  for (ByteReader reader(permits); reader.ok() && reader.left() > 0;) {
    Permit permit{.prefix = reader.sized()};
    permit.writes = reader.u8() != 0;
    permit.is_for_channels = reader.u8() != 0;
    if (reader.ok() && test(permit)) return true;
  }
  return false;
}

bool is_permitted(BytesView permits, const Permit& wanted) {
  return any_permit(permits, [&wanted](const Permit& held) {
    return held.is_for_channels == wanted.is_for_channels && (held.writes || !wanted.writes) &&
           wanted.prefix.starts_with(held.prefix);
  });
}

/// Returns the literal prefix of a glob pattern: the bytes that every match starts with.
BytesView fixed_beginning(BytesView pattern) {
  return pattern.substr(0, pattern.find_first_of("*?[\\"));
}

bool may_use_channels(BytesView permits, BytesView name, Words words) {
  const auto hears = [permits](BytesView channel) {
    return is_permitted(permits, {.prefix = channel, .is_for_channels = true});
  };
  if (name.ends_with("unsubscribe")) return true;
  if (name == "subscribe" || name == "ssubscribe") {
    return std::ranges::all_of(words.subspan(1), hears);
  }
  if (name == "psubscribe") return std::ranges::all_of(words.subspan(1), hears, fixed_beginning);
  if (name == "pubsub") {
    return words.size() == 2 ? hears("")
                             : std::ranges::all_of(words.subspan(2), hears, fixed_beginning);
  }
  return is_permitted(permits, {.prefix = words[1], .writes = true, .is_for_channels = true});
}

bool may_use_keys(BytesView permits, const Command& command, Words words) {
  // EVAL itself needs only read access to its keys. Each command that the script calls is checked
  // separately.
  const bool writes = command.has_any(write) && !command.has_any(scripted);
  const auto allows = [&](BytesView key) { return is_permitted(permits, {key, writes}); };
  if (allows("")) return true;
  const auto keys = keys_of(command, words);
  if (!keys) return false;
  if (!keys->empty()) return std::ranges::all_of(*keys, allows);
  return any_permit(permits, [](const Permit& held) { return !held.is_for_channels; });
}

bool may_use_database(BytesView permits, const Command& command, Words words) {
  Bytes pattern;
  if (command.name == "keys") pattern = words[1];
  if (command.name == "scan") {
    if (const auto search = KeySearch::read(words)) pattern = search->pattern;
  }
  return is_permitted(permits, {fixed_beginning(pattern), (command.flags & write) != 0});
}

}  // namespace

void append_permit(Bytes& permits, const Permit& permit) {
  ByteWriter writer(permits);
  writer.sized(permit.prefix);
  writer.u8(permit.writes ? 1 : 0);
  writer.u8(permit.is_for_channels ? 1 : 0);
}

BytesView denial(BytesView permits, const Command& command, Words words) {
  if ((command.flags & pubsub) != 0) {
    if (may_use_channels(permits, command.name, words)) return {};
    return "NOPERM the user's roles do not allow this command for one of its channels";
  }
  if (command.keys.are_possible() || command.has_any(manages_scripts)) {
    if (may_use_keys(permits, command, words)) return {};
    return "NOPERM the user's roles do not allow this command for one of its keys";
  }
  if ((command.flags & (readonly | write)) == 0 || may_use_database(permits, command, words))
    return {};
  return "NOPERM this command needs a role for the whole database; KEYS and SCAN also take a "
         "pattern "
         "that begins with the user's prefix";
}

}  // namespace coterie::redis
