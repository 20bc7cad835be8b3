#include "storage/values/value_ledger.h"

#include <algorithm>
#include <deque>

#include "base/codec.h"
#include "base/sealed_file.h"
#include "storage/values/value_reference.h"

namespace coterie::value_ledger {
namespace {

constexpr BytesView account_prefix = "store/value-file/";
constexpr BytesView list_prefix = "store/value-list/";
constexpr SealedFile list_envelope{.name = "a list of large values in the table"};

Bytes numbered_key(BytesView prefix, std::uint64_t number) {
  Bytes key(prefix);
  ByteWriter(key).u64_sorted(number);
  return key;
}

}  // namespace

bool Account::has(Dead level) const {
  if (dead_bytes == 0 || level == Dead::some) return dead_bytes > 0;
  return dead_bytes >= (level == Dead::an_eighth_of_live ? live_bytes / 8 : live_bytes);
}

void Account::on_death(std::uint64_t bytes) {
  live_bytes -= std::min(live_bytes, bytes);
  dead_bytes += bytes;
}

Bytes Account::encode() const {
  Bytes out;
  ByteWriter writer(out);
  writer.u64(live_bytes);
  writer.u64(dead_bytes);
  return out;
}

Bytes account_key(std::uint64_t file) {
  return numbered_key(account_prefix, file);
}

Result<Accounts> read_accounts(const Table& table) {
  Accounts out;
  auto scanned = table.scan(Space::meta, account_key(0), account_key(UINT64_MAX),
                            [&](BytesView key, BytesView value) {
                              ByteReader reader(value);
                              out[ByteReader(key.substr(account_prefix.size())).u64_sorted()] = {
                                  .live_bytes = reader.u64(), .dead_bytes = reader.u64()};
                              return true;
                            });
  if (!scanned) return std::unexpected(std::move(scanned).error());
  return out;
}

Bytes list_key(std::uint64_t file, std::uint64_t offset) {
  Bytes key = numbered_key(list_prefix, file);
  ByteWriter(key).u64_sorted(offset);
  return key;
}

Bytes encode_list(const std::vector<ValueName>& names) {
  Bytes content;
  ByteWriter writer(content);
  for (const ValueName& name : names) {
    writer.u8(std::to_underlying(name.space));
    writer.sized(name.key);
  }
  return list_envelope.seal(content);
}

Result<std::vector<ValueName>> decode_list(BytesView bytes) {
  const auto content = list_envelope.unseal(bytes);
  if (!content) return std::unexpected(content.error());
  std::vector<ValueName> names;
  for (ByteReader reader(*content); reader.left() > 0;) {
    const ValueName name{.space = static_cast<Space>(reader.u8()), .key = reader.sized()};
    if (!reader.ok() || !holds_user_data(name.space) || name.key.empty()) {
      return list_envelope.damaged();
    }
    names.push_back(name);
  }
  return names;
}

Result<std::vector<std::pair<Bytes, Bytes>>> read_lists(const Table& table, std::uint64_t file) {
  std::vector<std::pair<Bytes, Bytes>> out;
  auto scanned = table.scan_apart(Space::meta, list_key(file, 0), list_key(file + 1, 0),
                                  [&](BytesView key, BytesView value) {
                                    out.emplace_back(key, value);
                                    return true;
                                  });
  if (!scanned) return std::unexpected(std::move(scanned).error());
  return out;
}

Result<Bytes> list_by_scan(const Table& table, std::uint64_t file) {
  std::deque<Bytes> keys;
  std::vector<ValueName> names;
  for (const Space space : {Space::records, Space::hints}) {
    auto scanned = table.scan_apart(space, {}, {}, [&](BytesView key, BytesView stored) {
      const auto place = ValueReference::decode(key, stored);
      if (place && place->file == file) names.push_back({space, keys.emplace_back(key)});
      return true;
    });
    if (!scanned) return std::unexpected(std::move(scanned).error());
  }
  return encode_list(names);
}

}  // namespace coterie::value_ledger
