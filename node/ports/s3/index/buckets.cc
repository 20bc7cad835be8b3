#include <algorithm>

#include "base/limits/s3_limits.h"
#include "base/wire/file_index.h"
#include "node/ports/s3/index/restore.h"
#include "node/ports/s3/index/serve.h"

namespace coterie::s3 {
namespace {

bool is_held(Index& catalog) {
  for (std::size_t first = catalog.seek(Kind::hold);
       const auto row = catalog.at(Kind::hold, first);) {
    // This removes a hold that has expired. So a backup learns that it has lost its hold, whatever
    // the clocks say.
    if (catalog.has(Kind::hold, row->name)) return true;
  }
  return false;
}

}  // namespace

Outcome<Done> serve(Index& index, const CreateBucket& call) {
  if (index.is_open()) return refusal(Fault::bucket_exists);
  Index catalog(index.draft().other(catalog_key));
  const std::size_t buckets = catalog.seek(Kind::entry, "\xff") - catalog.seek(Kind::entry);
  if (buckets >= limits::s3_buckets && !catalog.has(Kind::entry, call.bucket)) {
    return refusal(Fault::too_many_buckets);
  }
  if (call.needs_format_2() && index.asker() && !index.asker()->may_upgrade())
    return needs_upgrade();
  Head& head = index.head();
  head = {.format = call.needs_format_2() ? index_format : first_index_format,
          .is_open = true,
          .is_public = call.is_public,
          .created_ms = index.now_ms(),
          .sizes = head.sizes,
          .features = {.is_writable = call.is_writable,
                       .may_publish = index.asker() && index.asker()->may_upgrade()}};
  if (call.has_locking) {
    head.features.versioning = Versioning::enabled;
    head.features.locking.emplace();
  }
  catalog.put(Kind::witness, {}, Done{});
  catalog.put(Kind::entry, call.bucket, head);
  return {};
}

Outcome<bool> serve(Index& catalog, const CreateFirstBuckets& call) {
  if (catalog.has(Kind::witness, {})) return false;
  for (const std::string& name : call.buckets) (void)catalog.draft().announce(name);
  const Head head{
      .is_open = true, .created_ms = catalog.now_ms(), .features = {.may_publish = true}};
  for (const std::string& name : call.buckets) {
    Index index(catalog.draft().other(name));
    if (!index.stored_head()) index.put(Kind::head, {}, head);
    catalog.put(Kind::entry, name, index.stored_head().value_or(head));
  }
  catalog.put(Kind::witness, {}, Done{});
  return true;
}

Outcome<bool> serve(Index& index, const DeleteBucket& call) {
  if (!index.is_open()) return refusal(Fault::no_such_bucket);
  if (index.has_any(Kind::object)) return refusal(Fault::bucket_not_empty);
  if (index.has_any(Kind::version)) {
    return refusal(Fault::bucket_not_empty,
                   "the bucket has old versions or delete markers; delete them first, for example "
                   "with `mc rm --recursive --force --versions`");
  }
  while (const auto row = index.at(Kind::multipart, index.seek(Kind::multipart))) {
    if (index.is_full()) return false;
    abort_multipart(index, row->name);
  }
  // An upload in progress must not commit into a later bucket with this name.
  for (std::size_t i = index.seek(Kind::open); const auto row = index.at(Kind::open, i); ++i) {
    if (index.is_full()) return false;
    if (decoded<RestoredUpload>(row->value)) {
      i = std::max(i + 1, behind_restored_uploads(index, row->name)) - 1;
      continue;
    }
    const auto open = index.decode<OpenUpload>(row->value);
    if (!open.is_given_up)
      index.put(Kind::open, row->name, OpenUpload{index.now_ms(), open.bytes, true});
  }
  index.draft().remove_range(sort_key(Kind::rules, {}), sort_key(Kind::contents, {}));
  forget_restore(index);
  index.head() = {.sizes = index.head().sizes};
  return serve(index, Publish{call.bucket}).has_value();
}

Outcome<Catalog> serve(Index& catalog, const ReadCatalog& call) {
  Catalog out{.is_held = is_held(catalog)};
  if (!call.wants_buckets) return out;
  for (std::size_t i = catalog.seek(Kind::entry); const auto row = catalog.at(Kind::entry, i);
       ++i) {
    out.buckets.emplace_back(row->name, catalog.decode<Head>(row->value));
  }
  return out;
}

Outcome<Done> serve(Index& catalog, const ReportSizes& call) {
  if (auto entry = catalog.get<Head>(Kind::entry, call.bucket)) {
    entry->sizes = call.sizes;
    catalog.put(Kind::entry, call.bucket, *entry);
    const bool has_room = catalog.draft().no_room() == nullptr;
    if (has_room && !is_held(catalog)) catalog.draft().put(catalog_spare_key, {}, 0);
  }
  return {};
}

Outcome<Done> serve(Index& index, const Publish& call) {
  Index catalog(index.draft().other(catalog_key));
  const auto entry = catalog.get<Head>(Kind::entry, call.bucket);
  // An index that is lost keeps its entry, which protects its blocks from the sweep.
  if (!index.stored_head() && (!entry || entry->is_open)) return {};
  // A backup that has copied the catalog must still find each index that the catalog lists.
  if (index.head().is_open || index.has_any(Kind::open) || index.has_any(Kind::garbage) ||
      is_held(catalog)) {
    if (entry != index.head()) catalog.put(Kind::entry, call.bucket, index.head());
  } else {
    index.stored_head().reset();
    catalog.remove(Kind::entry, call.bucket);
  }
  return {};
}

}  // namespace coterie::s3
