#include "node/ports/s3/index/index.h"

#include "base/limits/s3_limits.h"

namespace coterie::s3 {

Index::Index(registers::Draft& draft)
    : draft_(draft),
      head_before_(get<Head>(Kind::head, {})),
      head_(head_before_),
      writes_before_(draft.writes()) {}

void Index::put(Kind kind, BytesView name, const Object& object) {
  const bool may_hide = hides_checksums_ || (asker_ && asker_->known >= Known::hidden_checksums);
  if (!may_hide || object.checksum.algorithm < Algorithm::sha512)
    return put<Object>(kind, name, object);
  ObjectAndChecksum both{.object = object};
  both.checksum = std::exchange(both.object.checksum, {});
  put(kind, name, both);
}

Object Index::join(ObjectAndChecksum both) {
  if (both.checksum.algorithm != Algorithm::none) {
    hides_checksums_ = true;
    both.object.checksum = std::move(both.checksum);
  }
  return std::move(both.object);
}

std::optional<Index::Row> Index::at(Kind kind, std::size_t position) {
  if (position >= draft_.size()) return std::nullopt;
  const RegisterEntry entry = draft_.at(position);
  if (!entry.sort_key.starts_with(std::to_underlying(kind))) return std::nullopt;
  return Row{entry.sort_key.substr(1), entry.value};
}

Result<void> Index::finish() {
  if (head_before_ && head_before_->format > index_format) {
    return fail(ErrorCode::unsupported_version, "a newer version has written this index");
  }
  if (is_damaged_) return fail(ErrorCode::corrupt, "a record of the index is malformed");
  if (head_ != head_before_) head_ ? put(Kind::head, {}, *head_) : remove(Kind::head, {});
  return {};
}

Outcome<void> Index::upgrade() {
  if (head().format < index_format && asker_ && !asker_->may_upgrade()) return needs_upgrade();
  head().format = std::max(head().format, index_format);
  return {};
}

BucketRights Index::rights() {
  if (!head().features.has_policy) return {head().acl(), head().block()};
  // A missing record fails the call, like a malformed one.
  if (!policy_) {
    const auto entry = draft_.get(sort_key(Kind::rules, policy_name));
    policy_ = decode<std::vector<Statement>>(entry ? entry->value : BytesView());
  }
  return {head().acl(), head().block(), *policy_};
}

Outcome<void> Index::permit(const Wish& wish) {
  if (asker_) return decide(asker_->sender, wish, rights());
  if (!head().features.has_policy) return {};
  return refusal(Fault::access_denied, "this node is too old to follow the bucket's policy");
}

Outcome<void> Index::permit_listing(BytesView name) {
  if (!asker_) return {};
  Sender sender = asker_->sender;
  sender.facts.emplace(sender.facts.begin(), "s3:prefix", name);
  return decide(sender, {Action::list_objects, name}, rights());
}

UploadId Index::new_id(std::uint64_t salt) const {
  UploadId id;
  ByteWriter writer(id);
  writer.u64_sorted(draft_.next_revision());
  writer.u64(salt);
  return id;
}

void Index::discard(const Extents& uploads) {
  Extents batch;
  for (const Extent& each : uploads) {
    head().sizes.garbage_bytes += each.bytes;
    batch.push_back(each);
    if (batch.size() < limits::s3_garbage_extents && &each != &uploads.back()) continue;
    Bytes name;
    ByteWriter(name).u64_sorted(now_ms());
    put(Kind::garbage, name + batch.front().upload, batch);
    batch.clear();
  }
}

bool Index::is_full() const {
  return draft_.writes() - writes_before_ >= limits::s3_step ||
         draft_.pages().change_bytes() >= limits::register_round_bytes;
}

}  // namespace coterie::s3
