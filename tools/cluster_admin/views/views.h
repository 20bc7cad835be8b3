#pragma once

#include <string>

#include <nlohmann/json_fwd.hpp>

#include "base/error.h"

/// Each function in this header formats a JSON document from the admin door as human-readable text.
/// Error: `corrupt` if the document does not have the expected form.
namespace coterie::admin_tool {

using Json = nlohmann::ordered_json;

struct Rendered {
  std::string text;
  /// False if the document shows that something is wrong. The command then returns exit_degraded.
  bool is_well = true;
};

[[nodiscard]] Result<Rendered> status_view(const std::string& document, bool use_color);
[[nodiscard]] Result<Rendered> members_view(const std::string& document, bool use_color);
[[nodiscard]] Result<Rendered> ring_view(const std::string& document, bool use_color);
[[nodiscard]] Result<Rendered> explain_view(const std::string& document, bool use_color);
[[nodiscard]] Result<Rendered> config_view(const std::string& document, bool use_color);

/// Return the lines of status_view() about change feeds and about the file store. They are empty if
/// the cluster has no feeds, or no files.
[[nodiscard]] std::string feed_lines(const Json& status, bool use_color);
[[nodiscard]] std::string file_lines(const Json& status, bool use_color);

/// Returns the message if `document` describes an error. Returns any other document unchanged.
[[nodiscard]] std::string error_text(const std::string& document);

}  // namespace coterie::admin_tool
