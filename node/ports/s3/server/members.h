#pragma once

#include "node/common/ring_view.h"
#include "node/ports/s3/formats/body.h"
#include "node/ports/s3/formats/http.h"
#include "node/ports/s3/index/calls.h"

/// Checks that all members support what an upload asks for.
/// The errors name no node, since strangers can see them.
namespace coterie::s3 {

/// Returns true if each member with data has said that it encrypts what it stores.
[[nodiscard]] bool all_members_encrypt(const RingView& view);
/// Checks that each member with data encrypts. The error has the remedy.
[[nodiscard]] Outcome<void> check_members_encrypt(const RingView& view);
/// Checks the encryption and the checksum that an upload asks for, in its headers or its form.
[[nodiscard]] Outcome<void> check_members_can_store(const RingView& view, const Pairs& headers);
/// Fails unless all members have wire::file_checksums_feature. The error names `what`.
[[nodiscard]] Outcome<void> check_is_upgraded(const RingView& view, const std::string& what);
[[nodiscard]] Known known_by_members(const RingView& view);
/// Refuses a body that comes with a checksum which the cluster may not store yet. If the checksum
/// is only implied, as by Content-MD5 or by the source of a copy, this drops it from the terms.
[[nodiscard]] Outcome<void> fit_checksum(const RingView& view, BodyTerms& terms);

}  // namespace coterie::s3
