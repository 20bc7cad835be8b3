#include "node/ports/s3/index/lifecycle_rules.h"

#include <set>
#include <string>
#include <utility>

#include "base/limits/s3_limits.h"

namespace coterie::s3 {
namespace {

std::unexpected<Failure> unknown_in_rule(const Element& element) {
  return refusal(Fault::malformed_xml, "a lifecycle rule cannot have " + element.name + " there");
}

Outcome<void> read_days(const Element& element, std::optional<std::uint64_t>& days) {
  days = whole_number(element.text);
  if (days && *days > 0 && *days <= INT32_MAX) return {};
  return refusal(Fault::invalid_argument, element.name + " must be a positive whole number");
}

Outcome<void> read_filter(const Element& part, Rule& rule) {
  if (part.name == "Filter" || part.name == "And") {
    for (const Element& each : part.children) {
      if (auto fine = read_filter(each, rule); !fine) return fine;
    }
  } else if (part.name == "Prefix" && rule.prefix.empty()) {
    rule.prefix = part.text;
  } else if (part.name == "Tag") {
    rule.tags.emplace_back(part.text_of("Key"), part.text_of("Value"));
  } else if (part.name == "ObjectSizeGreaterThan" && whole_number(part.text)) {
    rule.larger_than = whole_number(part.text);
  } else if (part.name == "ObjectSizeLessThan" && whole_number(part.text)) {
    rule.smaller_than = whole_number(part.text);
  } else {
    return unknown_in_rule(part);
  }
  return {};
}

Outcome<void> read_expiration(Element& expiration, Rule& rule) {
  for (Element& each : expiration.children) {
    if (each.name == "Days" && !rule.date_ms) {
      if (auto fine = read_days(each, rule.days); !fine) return fine;
    } else if (each.name == "Date" && !rule.days) {
      const auto date_ms = parse_date(each.text);
      if (!date_ms || *date_ms % 86'400'000 >= 1000) {
        return refusal(Fault::invalid_argument, "Date must be a midnight in UTC");
      }
      rule.date_ms = *date_ms / 1000 * 1000;
      each.text = iso_date(*date_ms);  // earlier releases read no offset
    } else if (each.name == "ExpiredObjectDeleteMarker") {
      rule.removes_markers = lower_case(each.text) == "true";
    } else {
      return unknown_in_rule(each);
    }
  }
  return {};
}

Outcome<void> read_version_expiration(const Element& expiration, Rule& rule) {
  for (const Element& each : expiration.children) {
    const bool is_days = each.name == "NoncurrentDays";
    if (!is_days && each.name != "NewerNoncurrentVersions") return unknown_in_rule(each);
    if (auto fine = read_days(each, is_days ? rule.old_days : rule.kept_versions); !fine)
      return fine;
  }
  if (rule.old_days || rule.kept_versions) return {};
  return refusal(Fault::malformed_xml, "NoncurrentVersionExpiration needs NoncurrentDays");
}

Outcome<void> read_rule_part(Element& part, Rule& rule) {
  if (part.name == "ID") return {};
  if (part.name == "NoncurrentVersionExpiration") return read_version_expiration(part, rule);
  if (part.name == "Status" && (part.text == "Enabled" || part.text == "Disabled")) return {};
  if (part.name == "Expiration") return read_expiration(part, rule);
  if (part.name.ends_with("Transition")) {
    return refusal(Fault::not_implemented,
                   "Coterie stores all storage classes alike, and moves no object between them");
  }
  if (part.name == "AbortIncompleteMultipartUpload" && part.children.size() == 1) {
    return read_days(part.children.front(), rule.unfinished_days);
  }
  return read_filter(part, rule);
}

}  // namespace

Outcome<std::vector<Rule>> read_lifecycle(Element& document) {
  std::vector<Rule> rules;
  std::set<std::string> ids;
  for (Element& element : document.children) {
    if (element.name != "Rule" || element.child("Status") == nullptr) {
      return refusal(Fault::malformed_xml, "each Rule needs a Status");
    }
    if (element.child("ID") == nullptr) {
      element.children.push_back({"ID", "rule-" + std::to_string(ids.size() + 1)});
    }
    Rule rule{.id = std::string(element.text_of("ID"))};
    if (rule.id.size() > limits::s3_rule_id_bytes || !ids.insert(rule.id).second) {
      return refusal(Fault::invalid_argument, "each rule needs its own ID of up to 255 bytes");
    }
    for (Element& part : element.children) {
      if (auto fine = read_rule_part(part, rule); !fine) return std::unexpected(fine.error());
    }
    if (element.child("Expiration") == nullptr && !rule.unfinished_days &&
        element.child("NoncurrentVersionExpiration") == nullptr) {
      return refusal(Fault::invalid_request, "each rule needs an action, such as Expiration");
    }
    if (rule.unfinished_days && (!rule.tags.empty() || rule.larger_than || rule.smaller_than)) {
      return refusal(Fault::invalid_request,
                     "a rule for unfinished uploads can have only a prefix");
    }
    if (element.text_of("Status") == "Enabled") rules.push_back(std::move(rule));
  }
  if (ids.empty()) return refusal(Fault::malformed_xml, "a Rule is missing");
  return rules;
}

}  // namespace coterie::s3
