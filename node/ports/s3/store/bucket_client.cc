#include "node/ports/s3/store/bucket_client.h"

namespace coterie::s3 {

std::uint64_t confirmed_ms(const RingView& view, const Clock& clock) {
  if (view.clock_trust != ClockTrust::agreed) return 0;
  return static_cast<std::uint64_t>(clock.wall_now().time_since_epoch().count());
}

Bytes BlockName::key() const {
  return bucket + '/' + hex_of(upload) + '/' + std::to_string(number);
}

std::optional<BlockName> BlockName::of_key(BytesView key) {
  const auto [bucket, rest] = cut_at(key, '/');
  const auto upload = bytes_of_hex(cut_at(rest, '/').first);
  const auto number = whole_number(cut_at(rest, '/').second);
  if (bucket.empty() || !upload || !number) return std::nullopt;
  return BlockName{std::string(bucket), *upload, *number};
}

void BucketClient::apply(Bytes arguments, Use use, Reach reach,
                         service::LocalClient::Then<wire::ApplyReply> then) const {
  const bool may_use_catalog = reach == Reach::catalog_too;
  parts_->requests.apply({.bucket = ids_.index,
                          .partition_key = name_,
                          .function = function_name,
                          .arguments = std::move(arguments),
                          .only_reads = use == Use::reads,
                          .transaction_keys = may_use_catalog ? 2U : 0U,
                          .is_plain_read = use == Use::reads && !may_use_catalog},
                         std::move(then));
}

void BucketClient::write(const BlockName& block, std::optional<BytesView> data,
                         Then<Done> then) const {
  const Bytes key = block.key();
  parts_->requests.put({.key = {.bucket = ids_.blocks, .partition_key = key},
                        .value = data.value_or(BytesView()),
                        .is_delete = !data},
                       [kept = std::move(then)](const Result<wire::PutReply>& reply) mutable {
                         if (reply) return kept({});
                         // A block alone changes nothing that a client can see.
                         Error error = reply.error();
                         if (error.code == ErrorCode::unknown_outcome) {
                           error.code = ErrorCode::unavailable;
                         }
                         kept(std::unexpected(failure_of(error)));
                       });
}

void BucketClient::put_block(const UploadId& upload, std::uint64_t number, BytesView data,
                             Then<Done> then) const {
  write({name_, upload, number}, data, std::move(then));
}

void BucketClient::erase_block(const UploadId& upload, std::uint64_t number,
                               Then<Done> then) const {
  write({name_, upload, number}, std::nullopt, std::move(then));
}

void BucketClient::get_block(const UploadId& upload, std::uint64_t number,
                             Then<BytesView> then) const {
  const Bytes key = BlockName{name_, upload, number}.key();
  parts_->requests.get({.key = {.bucket = ids_.blocks, .partition_key = key}},
                       [kept = std::move(then)](const Result<wire::GetReply>& reply) mutable {
                         if (!reply) return kept(std::unexpected(failure_of(reply.error())));
                         kept(reply->siblings.empty() ? BytesView() : reply->siblings[0].value);
                       });
}

}  // namespace coterie::s3
