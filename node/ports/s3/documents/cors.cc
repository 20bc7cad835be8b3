#include "node/ports/s3/documents/cors.h"

#include <algorithm>
#include <string>

namespace coterie::s3 {
namespace {

/// A pattern has at most one `*`, which stands for any text.
bool fits_pattern(std::string_view text, std::string_view pattern) {
  if (!pattern.contains('*')) return text == pattern;
  const auto [before, after] = cut_at(pattern, '*');
  return text.starts_with(before) && text.substr(before.size()).ends_with(after);
}

const Element* allowing(const Element& rule, std::string_view kind, std::string_view text) {
  const std::string lower = lower_case(text);
  for (const Element* each : rule.all(kind)) {
    if (fits_pattern(lower, lower_case(each->text))) return each;
  }
  return nullptr;
}

std::string joined_texts(const Element& rule, std::string_view kind) {
  std::string out;
  for (const Element* each : rule.all(kind)) out.append(out.empty() ? "" : ", ").append(each->text);
  return out;
}

}  // namespace

Outcome<void> check_cors(const Element& rules) {
  if (rules.all("CORSRule").empty()) return refusal(Fault::malformed_xml, "a CORSRule is missing");
  for (const Element* rule : rules.all("CORSRule")) {
    if (rule->child("AllowedOrigin") == nullptr || rule->child("AllowedMethod") == nullptr) {
      return refusal(Fault::malformed_xml, "a CORSRule needs AllowedOrigin and AllowedMethod");
    }
    for (const auto& [name, text, children] : rule->children) {
      const bool is_method =
          text == "GET" || text == "HEAD" || text == "PUT" || text == "POST" || text == "DELETE";
      if ((name == "AllowedMethod" && !is_method) || std::ranges::count(text, '*') > 1 ||
          (name == "MaxAgeSeconds" && !whole_number(text))) {
        return refusal(Fault::invalid_request,
                       std::string(name).append(" cannot be ").append(text));
      }
    }
  }
  return {};
}

Pairs cors_headers(const Element& rules, const Request& request) {
  const auto* planned = find_value(request.headers, "access-control-request-method");
  const std::string_view asked = request.header("access-control-request-headers");
  const auto names = pieces_of(asked, ',');
  // Each name is compared with each pattern, so their number is bounded.
  if (names.size() > 100) return {};
  for (const Element* rule : rules.all("CORSRule")) {
    const Element* origin = allowing(*rule, "AllowedOrigin", request.header("origin"));
    const auto is_allowed = [rule](std::string_view name) {
      return allowing(*rule, "AllowedHeader", name) != nullptr;
    };
    if (origin == nullptr || !std::ranges::all_of(names, is_allowed) ||
        allowing(*rule, "AllowedMethod", planned == nullptr ? request.method : *planned) ==
            nullptr) {
      continue;
    }
    const bool is_for_all = origin->text == "*";
    Pairs out = {
        {"Access-Control-Allow-Origin", is_for_all ? "*" : Bytes(request.header("origin"))},
        {"Access-Control-Allow-Credentials", is_for_all ? "" : "true"},
        {"Access-Control-Allow-Methods", joined_texts(*rule, "AllowedMethod")},
        {"Access-Control-Allow-Headers", Bytes(asked)},
        {"Access-Control-Expose-Headers", joined_texts(*rule, "ExposeHeader")},
        {"Access-Control-Max-Age", Bytes(rule->text_of("MaxAgeSeconds"))}};
    std::erase_if(out, [](const auto& header) { return header.second.empty(); });
    return out;
  }
  return {};
}

}  // namespace coterie::s3
