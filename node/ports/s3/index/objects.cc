#include <algorithm>
#include <utility>

#include "base/hash.h"
#include "base/text/byte_sizes.h"
#include "node/ports/s3/index/locks.h"
#include "node/ports/s3/index/serve.h"
#include "node/ports/s3/index/versions.h"

namespace coterie::s3 {
namespace {

void select_range(const Range& range, Found& found) {
  const std::uint64_t size = found.bytes;
  found.is_partial = true;
  found.offset =
      std::min(range.first.value_or(size - std::min(size, range.last.value_or(0))), size);
  const bool has_end = range.first && range.last && *range.last < size;
  found.bytes = std::max(has_end ? *range.last + 1 : size, found.offset) - found.offset;
}

Extents extents_of(const std::vector<Part>& parts, const Found& found) {
  Extents out;
  std::uint64_t begin = 0;
  for (const Part& part : parts) {
    const std::uint64_t from = std::max(begin, found.offset);
    const std::uint64_t to = std::min(begin + part.stamp.bytes, found.offset + found.bytes);
    if (from < to) out.push_back({part.upload, from - begin, to - from});
    begin += part.stamp.bytes;
  }
  return out;
}

/// Returns the version that a read or an amendment means, or why there is none.
Outcome<Object> present(std::optional<Object> object, const std::optional<VersionId>& id) {
  if (!object) return refusal(is_own_id(id) ? Fault::no_such_version : Fault::no_such_key);
  if (!object->version.is_marker) return *std::move(object);
  return std::unexpected(Failure{
      id ? Fault::method_not_allowed : Fault::no_such_key,
      id ? "this version is a delete marker" : "",
      {{"x-amz-delete-marker", "true"}, {"x-amz-version-id", version_text(object->version.id())}}});
}

/// Returns the action of a call that names this version. Without versions, the version "null" is
/// just the object.
Action action_on(Index& index, const std::optional<VersionId>& id) {
  const Action action = index.asker() ? index.asker()->action : Action::none;
  return id && index.head().features.versioning != Versioning::never ? on_version(action) : action;
}

/// Returns the version to read, if the sender may read it. As at Amazon, only a sender who may list
/// the name learns that the object is missing.
Outcome<Object> readable(Index& index, const Read& call) {
  auto object = find_version(index, call.name, call.version);
  const auto& asker = index.asker();
  Wish wish{action_on(index, call.version), call.name,
            object ? object->attributes.visibility : Visibility::like_bucket};
  auto fine = index.permit(wish);
  if (fine &&
      (wish.action == Action::get_attributes || wish.action == Action::get_version_attributes)) {
    wish.action =
        wish.action == Action::get_attributes ? Action::get_object : Action::get_object_version;
    fine = index.permit(wish);
  }
  const bool is_absent = !object || object->version.is_marker;
  if (fine && is_absent && asker && !asker->is_granted()) fine = index.permit_listing(call.name);
  if (!fine) return std::unexpected(fine.error());
  return present(std::move(object), call.version);
}

Outcome<Visibility> admit_visibility(Index& index, BytesView name, Visibility visibility) {
  if (visibility != Visibility::shown) return visibility;
  if (auto fine = check_public_acl(index, name); !fine) return std::unexpected(fine.error());
  const auto allowed = index.permit({Action::put_object_acl, name});
  // In a public bucket, this ACL adds nothing, so only a statement that denies it counts.
  if (index.head().is_public && (allowed || lacks_only_grant(allowed.error()))) return visibility;
  if (!allowed) return std::unexpected(allowed.error());
  const auto& asker = index.asker();
  if (!asker || (index.head().format < index_format && !asker->may_upgrade()))
    return needs_upgrade();
  if (!index.head().features.may_publish) {
    return refusal(
        Fault::not_implemented,
        "this private bucket comes from an earlier release, and takes public objects only "
        "after `aws s3api delete-public-access-block`");
  }
  return Visibility::published;
}

Outcome<void> amend_lock(Index& index, const Amend& call, Attributes& attributes) {
  if (!call.retention && !call.legal_hold) return {};
  if (auto fine = check_has_locking(index); !fine) return fine;
  if (call.legal_hold) attributes.legal_hold = call.legal_hold;
  if (!call.retention) return {};
  const Retention present = attributes.retention;
  const bool bypasses = may_bypass(index, call.name, call.conditions);
  // Some clients drop the milliseconds of a date that they have read. The retention then stays.
  const bool is_same = call.retention->mode == present.mode &&
                       call.retention->until_ms == present.until_ms / 1000 * 1000;
  if (is_same && (!bypasses || present.mode == LockMode::compliance)) return {};
  attributes.retention = *call.retention;
  return check_new_retention(index, present, *call.retention, bypasses);
}

Outcome<std::optional<VersionId>> delete_one(Index& index, BytesView name,
                                             const Conditions& conditions) {
  const bool is_for_ever =
      conditions.version &&
      (is_own_id(conditions.version) || index.head().features.versioning != Versioning::never);
  auto fine = index.permit({is_for_ever ? Action::delete_version : Action::delete_object, name});
  const auto object = is_for_ever ? find_version(index, name, conditions.version)
                                  : index.get<Object>(Kind::object, name);
  if (fine) fine = check_conditions(conditions, object);
  if (!fine && fine.error().fault == Fault::no_such_key && is_own_id(conditions.version))
    return refusal(Fault::no_such_version);
  if (fine && object && is_for_ever) {
    fine = check_unlocked(index, *object, may_bypass(index, name, conditions));
  }
  if (!fine) return std::unexpected(fine.error());
  // A condition on size or time is true for an absent object. Such a delete adds no marker.
  if (!object && (conditions.bytes || conditions.modified_ms)) return std::nullopt;
  if (!is_for_ever) return delete_current(index, name, object);
  if (!object) return std::nullopt;
  erase_version(index, name, *object);
  promote_version(index, name);
  return object->version.is_marker ? conditions.version : std::nullopt;
}

}  // namespace

Outcome<void> check_public_acl(Index& index, BytesView name) {
  if (index.head().block().refuses_acls) return blocked("BlockPublicAcls");
  const auto& asker = index.asker();
  if (!asker) return {};
  Sender sender = asker->sender;
  sender.facts.emplace(sender.facts.begin(), "s3:x-amz-acl", "public-read");
  const bool is_of_object = facts_of(asker->action).resource == Resource::object;
  for (const Action action :
       {asker->action, is_of_object ? Action::put_object_acl : Action::none}) {
    auto fine = decide(sender, {action, name}, index.rights());
    if (!fine && !lacks_only_grant(fine.error())) return fine;
  }
  return {};
}

Outcome<Visibility> admit_attributes(Index& index, BytesView name, const Attributes& attributes) {
  Outcome<void> fine = attributes.has_lock() ? check_has_locking(index) : Outcome<void>();
  if (fine && attributes.retention.mode != LockMode::none)
    fine = index.permit({Action::put_retention, name});
  if (fine && attributes.legal_hold == true) fine = index.permit({Action::put_legal_hold, name});
  if (fine && !attributes.tags.empty()) fine = index.permit({Action::put_tags, name});
  if (!fine) return std::unexpected(fine.error());
  return admit_visibility(index, name, attributes.visibility);
}

Outcome<void> check_room(Index& index, std::uint64_t bytes, const std::optional<Object>& former) {
  const Head& head = index.head();
  const bool is_replaced =
      former && !former->version.has_id && head.features.versioning != Versioning::enabled;
  const std::uint64_t freed = is_replaced ? former->stamp.bytes : 0;
  const std::uint64_t most = head.features.max_bytes;
  if (most == 0 || bytes <= freed || head.sizes.kept_bytes() + bytes - freed <= most) return {};
  return refusal(Fault::bucket_full,
                 "the bucket would exceed its limit of " + size_text(most) +
                     "; old versions and unfinished uploads count, too. Delete files, or run "
                     "`cluster-admin bucket set NAME --s3` with a higher --max-size");
}

Stored replace_object(Index& index, BytesView name, const std::optional<Object>& former,
                      Object object) {
  if (object.attributes.visibility == Visibility::published) (void)index.upgrade();
  object.stamp.modified_ms = index.now_ms();
  Stored stored{object.stamp, object.checksum, expiry_of(index, name, object)};
  stored.version = push_version(index, name, former, std::move(object)).id();
  return stored;
}

Outcome<Stored> serve(Index& index, const Commit& call) {
  const auto former = index.get<Object>(Kind::object, call.name);
  const auto visibility = admit_attributes(index, call.name, call.object.attributes);
  if (!visibility) return std::unexpected(visibility.error());
  auto fine = check_conditions(call.conditions, former);
  if (fine) fine = check_room(index, call.object.stamp.bytes, former);
  if (!fine) return std::unexpected(fine.error());
  const auto retention = retention_for(index, call.object.attributes.retention);
  if (!retention) return std::unexpected(retention.error());
  Object object = call.object;
  object.attributes.visibility = *visibility;
  object.attributes.retention = *retention;
  if (object.is_inline) {
    object.upload = index.new_id(hash64(call.name));
    index.put(Kind::contents, object.upload, call.data);
  } else if (auto kept = keep_upload(index, object.upload, object.stamp.bytes); !kept) {
    return std::unexpected(kept.error());
  }
  return replace_object(index, call.name, former, std::move(object));
}

Outcome<Found> serve(Index& index, const Read& call) {
  auto object = readable(index, call);
  if (!object) return std::unexpected(object.error());
  const Head& head = index.head();
  const bool is_current = object->version.replaced_ms == 0;
  const Wish of_anybody{Action::get_object, call.name, object->attributes.visibility};
  Found found{
      .expiry = is_current ? expiry_of(index, call.name, *object) : std::nullopt,
      .is_public = is_current && decide({}, of_anybody, {head.acl(), head.block()}).has_value(),
      .bytes = object->stamp.bytes,
      .has_versions = head.features.versioning != Versioning::never,
      .has_locking = head.features.locking.has_value()};
  Attributes& attributes = object->attributes;
  if (attributes.has_lock() && !index.permit({Action::get_retention, call.name}))
    attributes.retention = {};
  if (attributes.has_lock() && !index.permit({Action::get_legal_hold, call.name}))
    attributes.legal_hold.reset();
  std::vector<Part> parts;
  if (call.part != 0 || call.want != Read::Want::head) parts = parts_of(index, *object);
  if (call.part > parts.size()) return refusal(Fault::invalid_part, "the object has fewer parts");
  if (call.part != 0) {
    for (std::size_t i = 0; i + 1 < call.part; ++i) found.offset += parts[i].stamp.bytes;
    found.parts = {parts[call.part - 1]};
    found.bytes = found.parts.front().stamp.bytes;
    found.is_partial = found.bytes != 0;
  } else if (call.range && (call.if_range.empty() || call.if_range == object->stamp.etag() ||
                            parse_date(call.if_range) == object->stamp.modified_ms / 1000 * 1000)) {
    select_range(*call.range, found);
  }
  if (call.want == Read::Want::parts) {
    found.parts = std::move(parts);
  } else if (call.want == Read::Want::bytes && object->is_inline) {
    const Bytes data = index.get<Bytes>(Kind::contents, object->upload).value_or("");
    found.data = data.substr(std::min<std::size_t>(found.offset, data.size()), found.bytes);
  } else if (call.want == Read::Want::bytes) {
    found.extents = extents_of(parts, found);
  }
  found.object = *std::move(object);
  return found;
}

Outcome<Stored> serve(Index& index, const Amend& call) {
  const auto& id = call.conditions.version;
  const auto before = present(find_version(index, call.name, id), id);
  if (!before) return std::unexpected(before.error());
  if (call.headers && index.head().features.versioning != Versioning::never) {
    return refusal(Fault::precondition_failed);
  }
  Object object = *before;
  Attributes& attributes = object.attributes;
  auto fine = id ? index.permit({action_on(index, id), call.name}) : Outcome<void>();
  if (fine) fine = check_conditions(call.conditions, object);
  if (fine && call.tags && index.asker() && index.asker()->action == Action::put_object) {
    fine = index.permit({Action::put_tags, call.name});
  }
  if (fine) fine = amend_lock(index, call, attributes);
  if (!fine) return std::unexpected(fine.error());
  if (call.visibility) {
    const auto visibility = admit_visibility(index, call.name, *call.visibility);
    if (!visibility) return std::unexpected(visibility.error());
    attributes.visibility = *visibility;
    if (*visibility == Visibility::published) (void)index.upgrade();
  }
  if (call.headers) object.stamp.modified_ms = index.now_ms();
  attributes.headers = call.headers.value_or(attributes.headers);
  attributes.tags = call.tags.value_or(attributes.tags);
  unlink_version(index, call.name, *before);
  link_version(index, call.name, object);
  return Stored{object.stamp, object.checksum, expiry_of(index, call.name, object),
                object.version.id()};
}

Outcome<std::vector<Deleted>> serve(Index& index, const Delete& call) {
  std::vector<Deleted> out;
  for (const auto& [name, conditions] : call.objects) {
    const auto marker = delete_one(index, name, conditions);
    out.push_back(marker ? Deleted{.marker = *marker}
                         : Deleted{marker.error().fault, marker.error().message});
    if (index.is_full()) break;
  }
  return out;
}

}  // namespace coterie::s3
