#pragma once

#include <optional>
#include <vector>

#include "node/ports/s3/index/index.h"

/// The versions of one name. The latest one is the record Kind::object, unless it is a delete
/// marker. All others are records of Kind::version, with the newest first. So neither reads nor
/// listings of current objects pass old versions or markers. These functions keep the sizes right.
namespace coterie::s3 {

/// Returns the name of a record of Kind::version.
[[nodiscard]] Bytes version_name(BytesView name, std::uint64_t number);
/// Returns the newest record of Kind::version. Without a current object, it is a delete marker.
[[nodiscard]] std::optional<Object> newest_old(Index& index, BytesView name);
/// Without an id, this returns the latest version, which may be a delete marker.
[[nodiscard]] std::optional<Object> find_version(Index& index, BytesView name,
                                                 const std::optional<VersionId>& id);
[[nodiscard]] std::vector<Part> parts_of(Index& index, const Object& object);

/// Adds the record of a version. Its Version says whether it is the current object.
void link_version(Index& index, BytesView name, const Object& object);
/// Removes the record of a version, but not its data.
void unlink_version(Index& index, BytesView name, const Object& object);
/// Makes the newest remaining version the latest one, if the name has none.
void promote_version(Index& index, BytesView name);
/// Removes a version, and makes its data garbage. It looks at no lock, and promotes nothing.
void erase_version(Index& index, BytesView name, const Object& object);

/// Makes an object or a marker the latest version, as the bucket's Versioning says. `former` is the
/// current object. Returns the new Version.
Version push_version(Index& index, BytesView name, const std::optional<Object>& former,
                     Object object);
/// Deletes a name as a client without a version's id does. Returns the id of the new marker.
std::optional<VersionId> delete_current(Index& index, BytesView name,
                                        const std::optional<Object>& current);

}  // namespace coterie::s3
