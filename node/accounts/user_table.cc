#include "node/accounts/user_table.h"

#include <algorithm>
#include <utility>

#include "base/codec.h"
#include "base/hash.h"
#include "base/limits/account_limits.h"
#include "node/accounts/passwords.h"

namespace coterie::accounts {
namespace {

/// Only a table with access keys has this format. Any other has format 1, which older nodes read.
constexpr std::uint8_t format_with_keys = 2;

/// The ways in which an administrator can log in, from least to most certain to work. A certificate
/// ranks below a password, because the node cannot know whether one was ever issued.
enum class WayIn : std::uint8_t { none, certificate, password };

WayIn best_way_in(const UserTable& table) {
  WayIn best = WayIn::none;
  for (const auto& [name, user] : table.users) {
    if (!user.is_enabled || !user.is_administrator()) continue;
    best = std::max(best, user.password_hashes.empty() ? WayIn::certificate : WayIn::password);
  }
  return best;
}

/// Somebody who has stolen a password may have made links to files. A new password ends them.
void end_links_of_lost_passwords(const UserTable& before, UserTable& table) {
  for (auto& [name, user] : table.users) {
    const User* former = before.find(name);
    const auto is_kept = [&hashes = user.password_hashes](const std::string& hash) {
      return std::ranges::count(hashes, hash) > 0;
    };
    if (former == nullptr || std::ranges::all_of(former->password_hashes, is_kept)) continue;
    std::erase_if(user.access_keys, [](const AccessKey& key) { return key.is_of_console(); });
  }
}

User read_user(ByteReader& reader, std::uint8_t format) {
  User user{.name = Bytes(reader.sized())};
  user.is_enabled = reader.u8() == 1;
  for (auto left = reader.varint(); left > 0 && reader.ok(); --left) {
    user.password_hashes.emplace_back(reader.sized());
  }
  for (auto left = reader.varint(); left > 0 && reader.ok(); --left) {
    Grant& grant = user.grants.emplace_back();
    grant.role = static_cast<Role>(reader.u8());
    grant.scope = static_cast<Scope>(reader.u8());
    grant.bucket = reader.sized();
    grant.prefix = reader.sized();
  }
  if (format < format_with_keys) return user;
  for (auto left = reader.varint(); left > 0 && reader.ok(); --left) {
    user.access_keys.push_back({.id = Bytes(reader.sized()), .secret = Bytes(reader.sized())});
  }
  return user;
}

}  // namespace

const User* UserTable::find(std::string_view name) const {
  const auto found = users.find(name);
  return found == users.end() ? nullptr : &found->second;
}

bool UserTable::has_access_keys() const {
  return std::ranges::any_of(users,
                             [](const auto& each) { return !each.second.access_keys.empty(); });
}

Result<UserTable> edited(const UserTable& before, const Edit& edit) {
  UserTable table = before;
  if (auto done = edit.apply(table); !done) return std::unexpected(done.error());
  end_links_of_lost_passwords(before, table);
  for (const auto& [name, user] : table.users) {
    if (auto fine = check_user(user); !fine) return std::unexpected(fine.error());
  }
  if (table.users.size() > limits::users || encode(table).size() > limits::user_table_bytes) {
    return fail(ErrorCode::too_large,
                "a cluster may have " + std::to_string(limits::users) + " users, with " +
                    std::to_string(limits::user_table_bytes) + " bytes in all");
  }
  const WayIn way = best_way_in(table);
  if (way < best_way_in(before) && !edit.may_remove_last_administrator) {
    return fail(ErrorCode::refused,
                std::string("this would remove the last administrator") +
                    (way == WayIn::none ? "" : " with a password") +
                    "; make another one first, or use `cluster-admin user` with --force");
  }
  return table;
}

Bytes encode(const UserTable& table) {
  Bytes out;
  ByteWriter writer(out);
  const bool has_keys = table.has_access_keys();
  writer.u8(has_keys ? format_with_keys : 1);
  writer.varint(table.users.size());
  for (const auto& [name, user] : table.users) {
    writer.sized(name);
    writer.u8(user.is_enabled ? 1 : 0);
    writer.varint(user.password_hashes.size());
    for (const auto& hash : user.password_hashes) writer.sized(hash);
    writer.varint(user.grants.size());
    for (const Grant& grant : user.grants) {
      writer.u8(std::to_underlying(grant.role));
      writer.u8(std::to_underlying(grant.scope));
      writer.sized(grant.bucket);
      writer.sized(grant.prefix);
    }
    if (has_keys) writer.varint(user.access_keys.size());
    for (const AccessKey& key : user.access_keys) {
      writer.sized(key.id);
      writer.sized(key.secret);
    }
  }
  writer.varint(table.redis_buckets.size());
  for (const auto& bucket : table.redis_buckets) writer.sized(bucket);
  writer.u64(hash64(out));
  return out;
}

Result<UserTable> decode_user_table(BytesView bytes) {
  const auto damaged = [] { return fail(ErrorCode::corrupt, "the list of users is damaged"); };
  ByteReader reader(bytes);
  const std::uint8_t format = reader.u8();
  if (format > format_with_keys) {
    return fail(ErrorCode::unsupported_version, "a newer version has written the list of users");
  }
  UserTable table;
  for (auto left = reader.varint(); left > 0 && reader.ok(); --left) {
    const User user = read_user(reader, format);
    if (!check_user(user) || !std::ranges::all_of(user.password_hashes, is_password_hash)) {
      return damaged();
    }
    table.users.emplace(user.name, user);
  }
  for (auto left = reader.varint(); left > 0 && reader.ok(); --left) {
    table.redis_buckets.emplace(reader.sized());
  }
  // Encoding is deterministic, so re-encoding the table and comparing also verifies the checksum.
  if (encode(table) != bytes) return damaged();
  return table;
}

}  // namespace coterie::accounts
