#pragma once

#include <memory>

#include "tools/coterie/changes/sink.h"
#include "tools/coterie/feed_options.h"
#include "tools/coterie/outage.h"

namespace coterie::tool {

/// Returns a sink that prints each page at once.
[[nodiscard]] std::unique_ptr<Sink> open_output_sink(bool is_json, const Patience& patience);

/// Creates the folder `choice.target`, and returns a sink that writes files of JSON lines there.
/// A file becomes visible when it is complete and synced. Later files have names that sort later.
[[nodiscard]] Result<std::unique_ptr<Sink>> open_folder_sink(const FeedChoice& choice,
                                                             const Patience& patience);

}  // namespace coterie::tool
