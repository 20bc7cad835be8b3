#pragma once

#include <memory>
#include <string>

#include "client/tool/changes/sink.h"
#include "client/tool/feed_options.h"

namespace coterie::tool {

/// Writes text to standard output at once. Error `closed` means that the program at the other end
/// of the pipe has ended.
[[nodiscard]] Result<void> print_now(std::string_view text);

/// Returns a sink that prints each page at once.
[[nodiscard]] std::unique_ptr<Sink> open_output_sink(bool is_json);

/// Creates the folder `choice.target`, and returns a sink that writes files of JSON lines there.
/// A file becomes visible when it is complete and synced. Later files have names that sort later.
[[nodiscard]] Result<std::unique_ptr<Sink>> open_folder_sink(const FeedChoice& choice);

}  // namespace coterie::tool
