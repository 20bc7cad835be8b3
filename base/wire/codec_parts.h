#pragma once

#include "base/wire/frame_builder.h"

namespace coterie::wire {

using SiblingsOffset = flatbuffers::Offset<flatbuffers::Vector<flatbuffers::Offset<fb::Sibling>>>;

/// Builds the list of siblings for a message to a client. If `first_is_bulk` is set, the first
/// sibling's value is the large one at the end of the frame (FrameBuilder::bulk()). Only the codecs
/// use this header.
SiblingsOffset build_siblings(FrameBuilder& frame, const SiblingViews& siblings,
                              bool first_is_bulk);
[[nodiscard]] bool says_nothing(const Evidence& evidence);
/// Adds `evidence`, which describes how the owners answered a request, to the frame. Adds nothing
/// if all its fields have their default values.
flatbuffers::Offset<fb::Evidence> build_evidence(FrameBuilder& frame, const Evidence& evidence);

}  // namespace coterie::wire
