#include "node/ports/s3/documents/locks.h"

#include "base/limits/s3_limits.h"

namespace coterie::s3 {
namespace {

constexpr std::string_view mode_header = "x-amz-object-lock-mode";
constexpr std::string_view until_header = "x-amz-object-lock-retain-until-date";
constexpr std::string_view hold_header = "x-amz-object-lock-legal-hold";

LockMode mode_named(std::string_view name) {
  for (const LockMode mode : {LockMode::governance, LockMode::compliance}) {
    if (name == name_of(mode)) return mode;
  }
  return LockMode::none;
}

/// `malformed` is the fault for a wrong mode or date.
Outcome<Retention> retention_in(std::string_view mode, std::string_view until, std::uint64_t now_ms,
                                Fault malformed) {
  const Retention out{mode_named(mode), parse_date(until).value_or(0)};
  if (mode.empty() && until.empty()) return out;
  if (out.mode == LockMode::none || out.until_ms == 0) {
    return refusal(malformed,
                   "a retention needs the mode GOVERNANCE or COMPLIANCE, and a date with its time "
                   "zone, such as 2040-01-31T12:00:00Z");
  }
  if (out.until_ms > now_ms) return out;
  return refusal(Fault::invalid_argument, "the date of a retention must be in the future");
}

std::unexpected<Failure> missing_event_hold() {
  return refusal(Fault::not_implemented,
                 "Coterie does not implement event holds; use a legal hold");
}

}  // namespace

std::string_view name_of(LockMode mode) {
  return mode == LockMode::governance ? "GOVERNANCE" : "COMPLIANCE";
}

Outcome<Locking> locking_of(const Element& document) {
  if (document.text_of("ObjectLockEnabled") != "Enabled") {
    return refusal(Fault::malformed_xml, "ObjectLockEnabled must be Enabled");
  }
  const Element* rule = document.child("Rule");
  if (rule == nullptr) return Locking();
  const Element* terms = rule->child("DefaultRetention");
  const bool has_years = terms != nullptr && terms->child("Years") != nullptr;
  if (terms == nullptr || mode_named(terms->text_of("Mode")) == LockMode::none ||
      has_years == (terms->child("Days") != nullptr)) {
    return refusal(Fault::malformed_xml, "DefaultRetention needs a Mode, and either Days or Years");
  }
  if (terms->child("DefaultEventHold") != nullptr) return missing_event_hold();
  const auto count = whole_number<std::uint32_t>(terms->text_of(has_years ? "Years" : "Days"));
  if (count.value_or(0) == 0 || *count > limits::s3_retention_years * (has_years ? 1 : 365)) {
    return refusal(Fault::invalid_retention_period);
  }
  return Locking{mode_named(terms->text_of("Mode")), has_years ? 0 : *count,
                 has_years ? *count : 0};
}

XmlWriter locking_document(const Locking& locking) {
  XmlWriter xml("ObjectLockConfiguration");
  xml.add("ObjectLockEnabled", "Enabled");
  if (locking.mode == LockMode::none) return xml;
  xml.open("Rule").open("DefaultRetention").add("Mode", name_of(locking.mode));
  xml.add(locking.years == 0 ? "Days" : "Years", std::uint64_t{locking.days} + locking.years);
  return xml;
}

Outcome<Retention> retention_of(const Element& document, std::uint64_t now_ms) {
  if (document.name.empty()) return refusal(Fault::malformed_xml, "the request has no Retention");
  if (document.text_of("EventHold") == "ON") return missing_event_hold();
  return retention_in(document.text_of("Mode"), document.text_of("RetainUntilDate"), now_ms,
                      Fault::malformed_xml);
}

std::optional<bool> legal_hold_of(std::string_view text) {
  return text == "ON" || text == "OFF" ? std::optional(text == "ON") : std::nullopt;
}

Outcome<void> read_lock_headers(const Request& request, std::uint64_t now_ms,
                                Attributes& attributes) {
  if (request.header("x-amz-object-lock-event-hold") == "ON") return missing_event_hold();
  const auto retention = retention_in(request.header(mode_header), request.header(until_header),
                                      now_ms, Fault::invalid_argument);
  if (!retention) return std::unexpected(retention.error());
  attributes.retention = *retention;
  attributes.legal_hold = legal_hold_of(request.header(hold_header));
  if (attributes.legal_hold || !request.has_header(hold_header)) return {};
  return refusal(Fault::invalid_argument, "a legal hold is ON or OFF");
}

void add_lock_headers(Pairs& headers, const Attributes& attributes) {
  if (attributes.legal_hold)
    headers.emplace_back(hold_header, *attributes.legal_hold ? "ON" : "OFF");
  if (attributes.retention.mode == LockMode::none) return;
  headers.emplace_back(mode_header, name_of(attributes.retention.mode));
  headers.emplace_back(until_header, exact_iso_date(attributes.retention.until_ms));
}

}  // namespace coterie::s3
