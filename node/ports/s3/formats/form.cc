#include "node/ports/s3/formats/form.h"

#include <algorithm>
#include <set>
#include <utility>

#include <nlohmann/json.hpp>

#include "base/text/base64.h"
#include "node/ports/s3/formats/json.h"

namespace coterie::s3 {
namespace {

/// Returns the value of a parameter in a header such as `form-data; name="key"`.
std::string_view header_parameter(std::string_view header, std::string_view name) {
  for (std::string_view rest = cut_at(header, ';').second; !rest.empty();) {
    const auto [key, after] = cut_at(rest, '=');
    const bool is_quoted = after.starts_with('"');
    const auto [value, next] = is_quoted ? cut_at(after.substr(1), '"') : cut_at(after, ';');
    if (lower_case(trimmed(key)) == name) return is_quoted ? value : trimmed(value);
    rest = is_quoted ? cut_at(next, ';').second : next;
  }
  return {};
}

std::string_view disposition_in(std::string_view headers) {
  for (std::string_view line : pieces_of(headers, '\n')) {
    if (line.ends_with('\r')) line.remove_suffix(1);
    const auto [name, value] = cut_at(line, ':');
    if (lower_case(name) == "content-disposition") return value;
  }
  return {};
}

void insert_file_name(Pairs& fields, std::string_view file_name) {
  constexpr std::string_view mark = "${filename}";
  for (auto& [name, value] : fields) {
    const std::size_t at = name == "key" ? value.find(mark) : std::string::npos;
    if (at == std::string::npos) continue;
    value.replace(at, mark.size(), file_name.substr(file_name.find_last_of("/\\") + 1));
  }
}

/// Checks the conditions of a policy one by one, and notes which fields they cover.
struct PolicyCheck {
  const Pairs& fields;
  BodyTerms& terms;
  std::set<std::string> covered = {"policy", "signature", "x-amz-signature", "awsaccesskeyid"};

  Outcome<void> compare(std::string_view how, std::string_view field,
                        const nlohmann::json& wanted) {
    const auto* text = wanted.get_ptr<const std::string*>();
    if (text == nullptr || (how != "eq" && how != "starts-with")) {
      return refusal(Fault::invalid_policy);
    }
    const std::string& name = *covered.insert(lower_case(field)).first;
    const std::string_view value = value_in(fields, name);
    if (how == "eq" ? value == *text : value.starts_with(*text)) return {};
    return refusal(Fault::access_denied, "the policy does not allow this value of " + name);
  }

  Outcome<void> check(const nlohmann::json& condition) {
    if (condition.is_object() && condition.size() == 1) {
      return compare("eq", condition.begin().key(), condition.front());
    }
    if (!condition.is_array() || condition.size() != 3 || !condition[0].is_string()) {
      return refusal(Fault::invalid_policy);
    }
    const std::string how = lower_case(*condition[0].get_ptr<const std::string*>());
    const auto* field = condition[1].get_ptr<const std::string*>();
    if (how != "content-length-range") {
      if (field == nullptr || !field->starts_with('$')) return refusal(Fault::invalid_policy);
      return compare(how, field->substr(1), condition[2]);
    }
    const auto least = number_in(condition[1]);
    const auto most = number_in(condition[2]);
    if (!least || !most) return refusal(Fault::invalid_policy);
    terms.least_bytes = std::max(terms.least_bytes, *least);
    terms.most_bytes = std::min(terms.most_bytes, *most);
    return {};
  }

  static std::optional<std::uint64_t> number_in(const nlohmann::json& value) {
    if (value.is_number_unsigned()) return *value.get_ptr<const std::uint64_t*>();
    return value.is_string() ? whole_number(*value.get_ptr<const std::string*>()) : std::nullopt;
  }
};

}  // namespace

Outcome<FormHead> parse_form_head(std::string_view content_type, BytesView start) {
  const std::string_view boundary = header_parameter(content_type, "boundary");
  if (!lower_case(content_type).starts_with("multipart/form-data") || boundary.empty() ||
      boundary.size() > 70) {
    return refusal(Fault::malformed_post);
  }
  FormHead out{.terminator = "\r\n--" + std::string(boundary)};
  std::size_t at = start.find(out.terminator.substr(2));
  while (at != BytesView::npos) {
    const std::size_t headers_end = start.find("\r\n\r\n", at);
    if (headers_end == BytesView::npos) break;
    const std::string_view disposition = disposition_in(start.substr(at, headers_end - at));
    std::string name = lower_case(header_parameter(disposition, "name"));
    out.bytes = headers_end + 4;
    if (name == "file") {
      insert_file_name(out.fields, header_parameter(disposition, "filename"));
      return out;
    }
    if (find_value(out.fields, name) != nullptr) {
      return refusal(Fault::invalid_argument, "the form has the field " + name + " twice");
    }
    at = start.find(out.terminator, out.bytes);
    out.fields.emplace_back(std::move(name), start.substr(out.bytes, at - out.bytes));
  }
  return refusal(Fault::malformed_post, "the field `file` must begin in the form's first 32 KiB");
}

Outcome<void> check_policy(Pairs fields, std::string_view bucket, std::uint64_t now_ms,
                           BodyTerms& terms) {
  const auto text = from_base64(value_in(fields, "policy"));
  if (!text) return refusal(Fault::invalid_policy, "the policy is not in Base64");
  const auto policy = nlohmann::json::parse(*text, nullptr, false);
  if (policy.is_discarded())
    return refusal(Fault::invalid_policy, json_mistake(*text).value_or(""));
  const auto expiration = policy.find("expiration");
  const auto conditions = policy.find("conditions");
  if (expiration == policy.end() || !expiration->is_string() || conditions == policy.end() ||
      !conditions->is_array()) {
    return refusal(Fault::invalid_policy, "a policy needs `expiration` and `conditions`");
  }
  const auto end_ms = parse_strict_date(*expiration->get_ptr<const std::string*>());
  if (!end_ms) return refusal(Fault::invalid_policy, "the policy's expiration is not a date");
  if (*end_ms <= now_ms) return refusal(Fault::access_denied, "the policy has expired");
  // The condition on the bucket is about the bucket in the URL, whatever a field says.
  fields.emplace(fields.begin(), "bucket", bucket);
  PolicyCheck checker{fields, terms};
  for (std::size_t i = 0; i < conditions->size(); ++i) {
    const auto fine = checker.check(conditions->at(i));
    if (fine) continue;
    return refusal(fine.error().fault, "condition " + std::to_string(i + 1) + ": " +
                                           std::string(message_of(fine.error())));
  }
  for (const auto& [name, value] : fields) {
    // A checksum can only make the upload fail, so it needs no permission.
    if (checker.covered.contains(name) || name.starts_with("x-ignore-") ||
        name.starts_with("x-amz-checksum-")) {
      continue;
    }
    return refusal(Fault::access_denied, "the policy has no condition on the field " + name);
  }
  return {};
}

}  // namespace coterie::s3
