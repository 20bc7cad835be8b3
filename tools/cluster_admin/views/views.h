#pragma once

#include <string>

#include "base/error.h"

/// Each function in this header formats a JSON document from the admin door as human-readable text.
/// Error: `corrupt` if the document does not have the expected form.
namespace coterie::admin_tool {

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

/// Returns the message if `document` describes an error. Returns any other document unchanged.
[[nodiscard]] std::string error_text(const std::string& document);

}  // namespace coterie::admin_tool
