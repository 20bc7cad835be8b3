#include "storage/values/resealer.h"

#include <utility>
#include <vector>

#include "base/limits.h"
#include "storage/values/value_reader.h"

namespace coterie {

Resealer::Resealer(FileSystem& files, const Table& table, ValueFiles& values, const DataKeys& keys,
                   EncryptionOptions options)
    : files_(files), table_(table), values_(values), keys_(keys), options_(std::move(options)) {}

ValueFiles::Note Resealer::note(Phase phase, BytesView next_key) {
  if (phase == Phase::done) return {Bytes(meta_key), std::nullopt};
  return {Bytes(meta_key), Bytes(1, static_cast<char>(phase)).append(next_key)};
}

Result<void> Resealer::open() {
  const auto stored = table_.get(Space::meta, meta_key);
  if (!stored) return std::unexpected(stored.error());
  if (!*stored || keys_.by_number.empty()) return {};
  phase_ = Phase::records;
  for (const Phase phase : {Phase::records, Phase::hints, Phase::compaction}) {
    if (!(*stored)->starts_with(static_cast<char>(phase))) continue;
    phase_ = phase;
    next_key_ = (*stored)->substr(1);
  }
  return {};
}

Result<void> Resealer::step() {
  if (phase_ != Phase::compaction) return reseal_page();
  auto done = values_.commit({.notes = {note(Phase::done, {})}});
  if (done) phase_ = Phase::done;
  return done;
}

Result<void> Resealer::reseal_page() {
  const Space space = phase_ == Phase::records ? Space::records : Space::hints;
  std::vector<std::pair<Bytes, Bytes>> page;
  std::size_t bytes = 0;
  Bytes next_key;
  auto scanned = table_.scan_apart(space, next_key_, {}, [&](BytesView key, BytesView stored) {
    if (page.size() >= limits::reseal_records || bytes >= limits::range_scan_bytes) {
      next_key = key;
      return false;
    }
    const auto reference = ValueReference::decode(key, stored);
    bytes += reference ? reference->size : stored.size();
    page.emplace_back(key, stored);
    return true;
  });
  if (!scanned) return scanned;

  ValueReader reader(files_, values_.options().directory);
  std::vector<Table::Entry> entries;
  Bytes large;
  Bytes resealed;
  for (auto& [key, stored] : page) {
    const auto reference = ValueReference::decode(key, stored);
    const auto read = reference ? reader.read(*reference, large) : true;
    // An unreadable record holds the work up until it is refilled. The disk may read it again
    // later, and it may be the only copy, so its key must stay. Nothing refills a hint.
    if (!read && read.error().code == ErrorCode::corrupt && space == Space::hints) continue;
    if (!read) return std::unexpected(read.error());
    // A damaged value stays as it is, until it is repaired from another owner.
    if (!*read || !values_.packer().reseal({.space = space, .key = key}, reference ? large : stored,
                                           resealed)) {
      continue;
    }
    stored = resealed;
    entries.push_back({.space = space, .key = key, .value = stored});
  }

  const auto phase = next_key.empty() ? static_cast<Phase>(std::to_underlying(phase_) + 1) : phase_;
  std::vector<ValueFiles::Note> notes = {note(phase, next_key)};
  if (phase == Phase::compaction) {
    notes.push_back({Bytes(DataKeys::meta_key), keys_.newest_only().wrapped(options_)});
  }
  if (auto done = values_.commit({.entries = entries, .notes = std::move(notes)}); !done) {
    return done;
  }
  phase_ = phase;
  next_key_ = std::move(next_key);
  return {};
}

}  // namespace coterie
