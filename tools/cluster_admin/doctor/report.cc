#include "tools/cluster_admin/doctor/report.h"

#include "tools/cluster_admin/views/json.h"
#include "tools/cluster_admin/views/table.h"

namespace coterie::admin_tool::doctor {
namespace {

const char* level_of(const Finding& finding) {
  return finding.severity == Severity::critical ? "critical" : "warning";
}

}  // namespace

std::string report_document(const Diagnosis& diagnosis) {
  Json out = {{"format", 1},
              {"findings", Json::array()},
              {"unchecked", diagnosis.unchecked},
              {"builds", diagnosis.builds}};
  for (const auto& finding : diagnosis.findings) {
    out["findings"].push_back({{"level", level_of(finding)},
                               {"code", finding.code},
                               {"node", finding.node.empty() ? Json() : Json(finding.node)},
                               {"text", finding.text},
                               {"remedy", finding.remedy},
                               {"commands", finding.commands},
                               {"keys", finding.keys}});
  }
  return out.dump(2, ' ', false, Json::error_handler_t::replace) + "\n";
}

std::string report_text(const Diagnosis& diagnosis, bool use_color) {
  std::string out;
  for (const auto& finding : diagnosis.findings) {
    const Color color = finding.severity == Severity::critical ? Color::bad : Color::warning;
    out += painted(level_of(finding), color, use_color) + ": " + finding.text + "\n";
    for (const auto& key : finding.keys) out += "    " + key + "\n";
    if (!finding.remedy.empty()) out += "  " + finding.remedy + "\n";
    for (const auto& command : finding.commands) out += "    " + command + "\n";
    out += "\n";
  }
  const std::size_t count = diagnosis.findings.size();
  out += count == 0 ? painted("no findings", Color::good, use_color) : counted(count, "finding");
  out += "\n";
  // If there are several builds, a finding names them.
  if (diagnosis.builds.size() == 1) {
    out += painted("the nodes run " + diagnosis.builds.front(), Color::faint, use_color) + "\n";
  }
  for (const auto& line : diagnosis.unchecked) {
    out += painted("not checked: " + line, Color::faint, use_color) + "\n";
  }
  return out;
}

}  // namespace coterie::admin_tool::doctor
