#include "tools/backup/file_hold.h"

#include <string>
#include <utility>

#include "base/env/posix/system.h"
#include "base/limits/s3_limits.h"
#include "base/wire/file_index.h"
#include "ring/file_store.h"
#include "tools/backup/pace.h"

namespace coterie::backup {

FileHold::FileHold(client::Client& client)
    : client_(client), sort_key_(catalog_hold_mark + to_hex(random_bits())) {}

FileHold::~FileHold() {
  (void)apply(
      {client::Change::remove(sort_key_), client::Change::put(Bytes(catalog_spare_key), "")});
}

Result<client::Applied> FileHold::apply(std::vector<client::Change> changes) {
  return client_.apply(
      client::Batch{std::string(file_index_name), Bytes(catalog_key), std::move(changes)});
}

Result<void> FileHold::store(const client::Condition& condition) {
  due_ = std::chrono::steady_clock::now() + limits::s3_hold_time / 10;
  const auto applied = patiently([&] {
    return apply({client::Change::put(sort_key_, "", limits::s3_hold_time).when(condition),
                  client::Change::remove(Bytes(catalog_spare_key))});
  });
  if (!applied) return std::unexpected(applied.error());
  if (applied->is_applied) return {};
  return fail(ErrorCode::refused,
              "the backup stood still for too long, so blocks of its files may have been erased");
}

Result<void> FileHold::take() {
  return store(client::Condition::none());
}

Result<void> FileHold::renew() {
  return store(client::Condition::present());
}

Result<void> FileHold::keep() {
  return std::chrono::steady_clock::now() < due_ ? Result<void>() : renew();
}

}  // namespace coterie::backup
