#include "node/ports/admin/console.h"

#include <algorithm>
#include <string>

namespace coterie::admin {
namespace {

/// Returns the console's Content Security Policy. The page may load its files only from this node,
/// and data also from the S3 port. Downloads begin in frames. Trusted Types stop the browser from
/// parsing strings as HTML, so a displayed key cannot inject code.
std::string console_policy(std::string s3_origin) {
  // A policy cannot name an IPv6 address.
  if (const auto at = s3_origin.find('['); at != std::string::npos) {
    s3_origin.replace(at, s3_origin.find(']') + 1 - at, "*");
  }
  if (!s3_origin.empty()) s3_origin = ' ' + s3_origin + "; frame-src " + s3_origin;
  return "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "
         "connect-src 'self'" +
         s3_origin +
         "; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
         "require-trusted-types-for 'script'; trusted-types 'none'";
}

/// Returns the name of the requested console file, or an empty string if the request is for
/// something else.
std::string_view console_file_name(const HttpRequest& request) {
  constexpr std::string_view folder = "/console/";
  const std::string_view path = request.path;
  if (path.starts_with(folder) && !path.ends_with(".html")) return path.substr(folder.size());
  const auto accept = request.headers.find("accept");
  const bool wants_html = accept != request.headers.end() && accept->second.contains("text/html");
  return path == "/" && wants_html ? "index.html" : "";
}

}  // namespace

std::optional<HttpAnswer> console_file(const HttpRequest& request, const std::string& s3_origin) {
  const auto files = embedded_files();
  const auto file = std::ranges::find(files, console_file_name(request), &EmbeddedFile::name);
  if (request.is_post || file == files.end()) return std::nullopt;
  return HttpAnswer{.content_type = std::string(file->content_type),
                    .body = std::string(file->bytes),
                    .headers = {{"Content-Security-Policy", console_policy(s3_origin)},
                                {"X-Content-Type-Options", "nosniff"},
                                {"Referrer-Policy", "same-origin"},
                                // Disable caching so that browsers do not mix old and new files
                                // after an upgrade.
                                {"Cache-Control", "no-store"}}};
}

}  // namespace coterie::admin
