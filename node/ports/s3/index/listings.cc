#include <algorithm>
#include <utility>

#include "base/limits/s3_limits.h"
#include "node/ports/s3/index/serve.h"
#include "node/ports/s3/index/versions.h"

namespace coterie::s3 {
namespace {

/// Returns the first text that sorts behind all names with this prefix. Names are UTF-8, which has
/// no byte 0xff.
Bytes behind_prefix(BytesView prefix) {
  return Bytes(prefix) + '\xff';
}

/// Walks through the records of one listing, in their order.
class Walk {
 public:
  Walk(Index& index, const List& call)
      : index_(index),
        kind_(call.is_of_multiparts ? Kind::multipart : Kind::object),
        has_versions_(call.is_of_versions && index.head().sizes.old_versions != 0) {
    // Names have no zero bytes, so the name that follows `after` is at least `after` + "\1".
    const Bytes first = call.after_multipart.empty()
                            ? call.after + '\1'
                            : multipart_name(call.after, call.after_multipart) + '\0';
    skip_to(std::max(first, call.prefix));
    if (!call.is_of_versions || !call.after_version) return;
    // If the version "null" has gone meanwhile, its place is unknown. Repeat rather than skip.
    const auto last = find_version(index, call.after, call.after_version);
    const bool is_unknown = !last && call.after_version == null_version;
    const Bytes next =
        is_unknown
            ? call.after + '\0'
            : version_name(call.after, last ? last->version.number : *call.after_version) + '\0';
    old_position_ = index.seek(Kind::version, std::max(next, call.prefix));
    // If the listed versions were deleted, an older one has become the current object.
    const auto current = index.get<Object>(Kind::object, call.after);
    const bool is_older =
        current && !last && (is_unknown || current->version.number < *call.after_version);
    if (is_older) position_ = index.seek(kind_, std::max(call.after, call.prefix));
  }

  void skip_to(BytesView name) {
    position_ = std::max(position_, index_.seek(kind_, name));
    if (has_versions_) old_position_ = std::max(old_position_, index_.seek(Kind::version, name));
  }
  /// A current object comes before the old versions of its name.
  std::optional<Index::Row> next() {
    const auto row = index_.at(kind_, position_);
    const auto old = has_versions_ ? index_.at(Kind::version, old_position_) : std::nullopt;
    const bool is_old = old && (!row || old->name < row->name);
    ++(is_old ? old_position_ : position_);
    return is_old ? old : row;
  }

 private:
  Index& index_;
  Kind kind_;
  bool has_versions_;
  std::size_t position_ = 0;
  std::size_t old_position_ = 0;
};

Listing::Entry entry_of(Index& index, const List& call, const Index::Row& row) {
  const auto [name, multipart] = cut_at(row.name, '\0');
  Listing::Entry out{Bytes(name), index.decode<Stamp>(row.value)};
  if (call.is_of_multiparts) {
    out.multipart = multipart;
  } else if (call.is_of_versions || row.value.contains(storage_class_header)) {
    const auto object = index.decode<Object>(row.value);
    if (call.is_of_versions) out.version = object.version;
    out.storage_class = value_in(object.attributes.headers, storage_class_header);
  }
  return out;
}

}  // namespace

Outcome<Listing> serve(Index& index, const List& call) {
  Listing out;
  Walk walk(index, call);
  while (const auto row = walk.next()) {
    const BytesView name = cut_at(row->name, '\0').first;
    if (!name.starts_with(call.prefix) || call.most == 0) break;
    const std::size_t mark =
        call.delimiter.empty() ? BytesView::npos : name.find(call.delimiter, call.prefix.size());
    const bool is_prefix = mark != BytesView::npos;
    const BytesView shown = is_prefix ? name.substr(0, mark + call.delimiter.size()) : name;
    if (is_prefix) walk.skip_to(behind_prefix(shown));
    if (is_prefix && shown <= call.after) continue;
    out.has_more = out.entries.size() == std::min(call.most, limits::s3_page);
    if (out.has_more) break;
    out.entries.push_back(is_prefix ? Listing::Entry{.name = Bytes(shown), .is_prefix = true}
                                    : entry_of(index, call, *row));
  }
  return out;
}

}  // namespace coterie::s3
