#include "bench/verify/report.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "bench/plots/plot.h"
#include "bench/verify/history_file.h"
#include "tools/cluster_admin/views/table.h"

namespace coterie::bench::verify {
namespace {

using admin_tool::counted;
using admin_tool::with_commas;

/// A table with a title, for both the text and the page.
struct Section {
  std::string title;
  std::vector<admin_tool::Table::Column> columns;
  std::vector<std::vector<std::string>> rows{};
};

double in_ms(Micros time) {
  return static_cast<double>(time) / 1e3;
}

std::string span_text(Micros time) {
  return admin_tool::milliseconds_text(in_ms(time));
}

double stale_share(const PartVerdict& part) {
  return part.reads == 0 ? 0
                         : static_cast<double>(part.stale_reads) / static_cast<double>(part.reads);
}

std::string values_text(const std::vector<Value>& values) {
  std::string out;
  for (const Value value : values) {
    out += out.empty() ? "" : ", ";
    out += value == foreign_value ? "foreign bytes" : std::to_string(value);
  }
  return "[" + out + "]";
}

std::string request_text(const Operation& each) {
  const std::string values = values_text(each.values);
  switch (each.action) {
    case Action::write:
      if (each.lacks_context) return fmt::format("write {} without a context", each.value);
      return fmt::format("write {}{}", each.value, each.values.empty() ? "" : " over " + values);
    case Action::remove:
      return each.lacks_context ? "delete without a context" : "delete " + values;
    case Action::remove_range:
      return fmt::format("delete the range of {} keys", keys_per_group);
    case Action::swap:
      return fmt::format("write {} if the key has {}", each.value, each.argument);
    case Action::add:
      return fmt::format("add {}", each.value);
    case Action::transfer:
      return fmt::format("move {} between the accounts {}", each.value, values);
    case Action::query:
      return fmt::format("find the keys with the tag {}", each.argument);
    case Action::result:
      return "read in a range or query";
    default:
      return each.is_final ? "read at the end" : "read";
  }
}

/// Returns the quorum and the port of a request, unless they are the usual ones.
std::string manner_text(const Operation& each) {
  std::string out;
  if (each.reach != Reach::usual) {
    out = fmt::format(", {} = {}", each.is_write() ? 'W' : 'R',
                      each.reach == Reach::one ? "1" : "all");
  }
  if (each.route != Route::native) out += ", by HTTP";
  return out + (each.route == Route::http_other ? " at a node that is no owner" : "");
}

std::string answer_text(const Operation& each) {
  const std::string outcome = name_in(outcome_names, each.outcome);
  if (each.has_error()) return fmt::format("{} ({})", outcome, name(each.error));
  if (!each.is_write() || each.action == Action::add) return values_text(each.values);
  if (each.action == Action::swap && !each.is_ok()) return "declined: " + values_text(each.values);
  return outcome + (each.is_weak ? " (weak)" : "");
}

Section violation_section(const History& history, const Violation& violation) {
  Section out{.title = name_in(rule_names, violation.rule) + ": " + violation.text,
              .columns = {{"workload"},
                          {"key", true},
                          {"client", true},
                          {"start, s", true},
                          {"end, s", true},
                          {"request"},
                          {"answer"}}};
  for (const Operation* each : violation.operations) {
    out.rows.push_back({history.parts[each->part].name(), std::to_string(each->key),
                        std::to_string(each->client),
                        fmt::format("{:.6f}", in_ms(each->start) / 1e3),
                        fmt::format("{:.6f}", in_ms(each->end) / 1e3),
                        request_text(*each) + manner_text(*each), answer_text(*each)});
  }
  return out;
}

Section requests_section(const History& history, const Verdict& verdict) {
  Section out{"Answered requests",
              {{"workload"},
               {"native", true},
               {"HTTP", true},
               {"at owners", true},
               {"at others", true},
               {"ranges", true},
               {"range deletes", true},
               {"deletes without context", true}}};
  for (std::size_t i = 0; i < history.parts.size(); ++i) {
    const RequestCounts& its = verdict.parts[i].requests;
    std::vector<std::string>& row = out.rows.emplace_back(1, history.parts[i].name());
    for (const std::uint64_t count :
         {its.of(Route::native), its.over_http(), its.of(Route::http_owner),
          its.of(Route::http_other), its.of(Action::range), its.of(Action::remove_range),
          its.deletes_without_context}) {
      row.push_back(with_commas(count));
    }
  }
  return out;
}

Section properties_section(const Verdict& verdict) {
  Section out{"Checked properties", {{"property"}, {"reads", true}, {"promise"}}};
  for (std::size_t i = 0; i < property_texts.size(); ++i) {
    if (verdict.properties[i] == 0) continue;
    out.rows.push_back({std::string(property_texts[i].name), with_commas(verdict.properties[i]),
                        std::string(property_texts[i].promise)});
  }
  return out;
}

using NamedCounts = std::vector<std::pair<std::string_view, std::uint64_t>>;

NamedCounts port_counts(const RequestCounts& requests) {
  return {{"native", requests.of(Route::native)},
          {"http", requests.over_http()},
          {"http_at_owners", requests.of(Route::http_owner)},
          {"http_at_others", requests.of(Route::http_other)}};
}

NamedCounts request_counts(const RequestCounts& requests) {
  NamedCounts out;
  for (std::size_t i = 0; i < action_names.size(); ++i)
    out.emplace_back(action_names[i], requests.by_action[i]);
  out.emplace_back("remove_without_context", requests.deletes_without_context);
  return out;
}

NamedCounts property_counts(const PropertyCounts& counts) {
  NamedCounts out;
  for (std::size_t i = 0; i < counts.size(); ++i)
    out.emplace_back(property_texts[i].name, counts[i]);
  return out;
}

/// Counts the answered requests of each workload, with all its variants.
NamedCounts workload_counts(const History& history, const Verdict& verdict) {
  NamedCounts out;
  for (const std::string_view workload : workload_names) out.emplace_back(workload, 0);
  for (std::size_t i = 0; i < history.parts.size(); ++i) {
    const RequestCounts& its = verdict.parts[i].requests;
    out[static_cast<std::size_t>(history.parts[i].workload)].second +=
        its.of(Route::native) + its.over_http();
  }
  // `--workloads all` leaves this one out, so a report does not call it unchecked.
  static_assert(workload_names.back() == "orders");
  if (std::ranges::count(history.parts, Workload::orders, &Part::workload) == 0) out.pop_back();
  return out;
}

/// Returns the counts of all ports, workloads and properties. What has a count of 0 was not
/// checked.
std::vector<std::pair<std::string, NamedCounts>> coverage_of(const History& history,
                                                             const Verdict& verdict) {
  return {{"ports", port_counts(verdict.requests)},
          {"workloads", workload_counts(history, verdict)},
          {"properties", property_counts(verdict.properties)}};
}

std::vector<std::string> coverage_lines(const History& history, const Verdict& verdict) {
  std::vector<std::string> lines;
  for (const auto& [subject, counts] : coverage_of(history, verdict)) {
    std::string checked;
    std::string missing;
    for (const auto& [its_name, count] : counts) {
      std::string& list = count > 0 ? checked : missing;
      list.append(list.empty() ? "" : ", ").append(its_name);
      if (count > 0) list += " (" + with_commas(count) + ")";
    }
    lines.push_back(fmt::format("Checked {}: {}.{}", subject, checked.empty() ? "none" : checked,
                                missing.empty() ? "" : " Not checked: " + missing + "."));
  }
  return lines;
}

/// The most important section comes last, because a terminal shows the end.
std::vector<Section> sections_of(const History& history, const Verdict& verdict) {
  Section faults{"Faults",
                 {{"fault"},
                  {"nodes"},
                  {"start, s", true},
                  {"length", true},
                  {"longest pause", true},
                  {"of the workload"}}};
  for (std::size_t i = 0; i < history.faults.size(); ++i) {
    const Fault& fault = history.faults[i];
    const Pause& pause = verdict.pauses.of_faults[i];
    faults.rows.push_back({name_in(fault_names, fault.kind) + (fault.is_aimed ? ", aimed" : ""),
                           fault.nodes, fmt::format("{:.1f}", in_ms(fault.start) / 1e3),
                           span_text(fault.end - fault.start), span_text(pause.length),
                           name_in(workload_names, pause.workload)});
  }
  Section stale{"Stale reads",
                {{"R/W"},
                 {"may be stale"},
                 {"reads", true},
                 {"stale", true},
                 {"share", true},
                 {"median age", true},
                 {"p99 age", true},
                 {"greatest age", true}}};
  Section parts{"Workloads",
                {{"workload"},
                 {"reads", true},
                 {"writes", true},
                 {"failed", true},
                 {"unknown", true},
                 {"violations", true},
                 {"verdict"}}};
  for (std::size_t i = 0; i < history.parts.size(); ++i) {
    const Part& part = history.parts[i];
    const PartVerdict& its = verdict.parts[i];
    parts.rows.push_back({part.name(), with_commas(its.reads), with_commas(its.writes),
                          with_commas(its.failed), with_commas(its.unknown),
                          with_commas(its.violations), name_in(conclusion_names, its.conclusion)});
    if (part.workload != Workload::staleness) continue;
    const auto age = [&its](Micros time) { return its.stale_reads == 0 ? "-" : span_text(time); };
    stale.rows.push_back(
        {part.variant, part.may_be_stale ? "yes" : "no", with_commas(its.reads),
         with_commas(its.stale_reads), fmt::format("{:.2f} %", 100 * stale_share(its)),
         age(its.stale_age.median), age(its.stale_age.p99), age(its.stale_age.most)});
  }
  std::vector<Section> out{std::move(faults), std::move(stale), requests_section(history, verdict),
                           properties_section(verdict), std::move(parts)};
  std::erase_if(out, [](const Section& section) { return section.rows.empty(); });
  for (const Violation& each : verdict.examples) out.push_back(violation_section(history, each));
  return out;
}

std::vector<std::string> summary_of(const History& history, const Verdict& verdict) {
  std::vector<std::string> lines{fmt::format(
      "{} in {:.1f} s, with --random-seed {}. The longest pause was {}, in the workload {}.",
      counted(history.operations.size(), "operation"), in_ms(history.duration) / 1e3, history.seed,
      span_text(verdict.pauses.longest.length),
      name_in(workload_names, verdict.pauses.longest.workload))};
  for (std::string& line : coverage_lines(history, verdict)) lines.push_back(std::move(line));
  for (const std::string& doubt : verdict.doubts) lines.push_back("Not judged in full: " + doubt);
  lines.push_back(verdict.conclusion == Conclusion::passed ? "PASSED: no promise was broken."
                  : verdict.conclusion == Conclusion::inconclusive
                      ? "INCONCLUSIVE: no violation was found, but this run does not pass."
                      : fmt::format("VIOLATED: {}; the report shows {}.",
                                    counted(verdict.violations, "violation"),
                                    verdict.examples.size()));
  return lines;
}

std::string section_html(const Section& section) {
  std::string out = R"(<div class="table"><h2 style="white-space: pre-wrap">)" +
                    escaped(section.title) + "</h2><table>";
  const auto add_row = [&](const char* tag, const auto& text_at) {
    out += "<tr>";
    for (std::size_t i = 0; i < section.columns.size(); ++i) {
      out += fmt::format("<{0}{1}>{2}</{0}>", tag,
                         section.columns[i].is_number ? "" : R"( style="text-align: left")",
                         escaped(text_at(i)));
    }
    out += "</tr>\n";
  };
  if (!section.rows.empty())
    add_row("th", [&](std::size_t i) { return section.columns[i].heading; });
  for (const auto& row : section.rows) add_row("td", [&](std::size_t i) { return row[i]; });
  return out + "</table></div>\n";
}

using Document = nlohmann::ordered_json;

Document spread_json(const Spread& spread) {
  return {
      {"median", in_ms(spread.median)}, {"p99", in_ms(spread.p99)}, {"max", in_ms(spread.most)}};
}

Document pause_json(const Pause& pause) {
  return {{"ms", in_ms(pause.length)}, {"workload", name_in(workload_names, pause.workload)}};
}

/// Leaves out the names whose count is 0.
Document counts_json(const NamedCounts& counts) {
  Document out = Document::object();
  for (const auto& [its_name, count] : counts) {
    if (count > 0) out[std::string(its_name)] = count;
  }
  return out;
}

void add_coverage(Document& out, const History& history, const Verdict& verdict) {
  for (const auto& [subject, counts] : coverage_of(history, verdict)) {
    out["checked"][subject] = counts_json(counts);
    Document& missing = out["not_checked"][subject] = Document::array();
    for (const auto& [its_name, count] : counts) {
      if (count == 0) missing.push_back(std::string(its_name));
    }
  }
}

Document part_json(const Part& part, const PartVerdict& its) {
  Document out = {{"workload", name_in(workload_names, part.workload)},
                  {"variant", part.variant},
                  {"verdict", name_in(conclusion_names, its.conclusion)},
                  {"reads", its.reads},
                  {"writes", its.writes},
                  {"failed", its.failed},
                  {"unknown", its.unknown},
                  {"violations", its.violations},
                  {"first_error", part.first_error},
                  {"ports", counts_json(port_counts(its.requests))},
                  {"requests", counts_json(request_counts(its.requests))},
                  {"properties", counts_json(property_counts(its.properties))}};
  if (part.workload != Workload::staleness) return out;
  out["stale"] = {{"is_allowed", part.may_be_stale},
                  {"reads", its.stale_reads},
                  {"share", stale_share(its)},
                  {"age_ms", spread_json(its.stale_age)}};
  return out;
}

}  // namespace

std::string text_of(const History& history, const Verdict& verdict) {
  std::string out;
  for (const Section& section : sections_of(history, verdict)) {
    admin_tool::Table table(section.columns);
    for (const auto& row : section.rows) {
      std::vector<admin_tool::Cell> cells;
      for (const std::string& text : row) cells.push_back({text});
      table.add(std::move(cells));
    }
    out += "\n" + section.title + "\n" + (table.empty() ? "" : table.text(false));
  }
  for (const std::string& line : summary_of(history, verdict)) out += "\n" + line;
  return out;
}

std::string html_of(const History& history, const Verdict& verdict) {
  std::string intro;
  for (const std::string& line : summary_of(history, verdict)) {
    intro += "<p>" + escaped(line) + "</p>\n";
  }
  auto sections = sections_of(history, verdict);
  std::ranges::reverse(sections);
  // The violations now come first, and go back into the order of time.
  std::ranges::reverse(std::span(sections).first(verdict.examples.size()));
  std::string tables;
  for (const Section& section : sections) tables += section_html(section);
  const Figure timeline{
      "Faults, latency and errors",
      "Each point covers the requests that have ended in " + span_text(verdict.timeline.step) +
          ". Latencies are those of successful requests. A write with an unknown outcome may have "
          "taken effect.",
      timeline_svg(history, verdict)};
  return page_of("coterie-bench verify: " + name_in(conclusion_names, verdict.conclusion), intro,
                 {timeline}, tables);
}

std::string json_of(const History& history, const Verdict& verdict) {
  Document out = {{"format", 1},
                  {"verdict", name_in(conclusion_names, verdict.conclusion)},
                  {"random_seed", history.seed},
                  {"duration_ms", in_ms(history.duration)},
                  {"operations", history.operations.size()},
                  {"violations", verdict.violations},
                  {"doubts", verdict.doubts},
                  {"longest_pause", pause_json(verdict.pauses.longest)},
                  {"interval_ms", in_ms(verdict.timeline.step)}};
  add_coverage(out, history, verdict);
  for (const char* list : {"workloads", "deletes", "faults", "examples", "intervals"}) {
    out[list] = Document::array();
  }
  for (std::size_t i = 0; i < history.parts.size(); ++i) {
    // Programs rely on the rows that the list `workloads` has by default.
    const char* list = history.parts[i].workload == Workload::deletes ? "deletes" : "workloads";
    out[list].push_back(part_json(history.parts[i], verdict.parts[i]));
  }
  for (std::size_t i = 0; i < history.faults.size(); ++i) {
    const Fault& fault = history.faults[i];
    out["faults"].push_back({{"kind", name_in(fault_names, fault.kind)},
                             {"nodes", fault.nodes},
                             {"aimed", fault.is_aimed},
                             {"start_ms", in_ms(fault.start)},
                             {"end_ms", in_ms(fault.end)},
                             {"longest_pause", pause_json(verdict.pauses.of_faults[i])}});
  }
  for (const Violation& violation : verdict.examples) {
    Document operations = Document::array();
    for (const Operation* each : violation.operations) {
      operations.push_back(Document::parse(json_of(*each)));
    }
    out["examples"].push_back({{"rule", name_in(rule_names, violation.rule)},
                               {"text", violation.text},
                               {"at_ms", in_ms(violation.at)},
                               {"operations", operations}});
  }
  for (const Interval& interval : verdict.timeline.intervals) {
    out["intervals"].push_back({{"succeeded", interval.succeeded},
                                {"failed", interval.failed},
                                {"unknown", interval.unknown},
                                {"latency_ms", spread_json(interval.latency)}});
  }
  return out.dump(-1, ' ', false, Document::error_handler_t::replace);
}

}  // namespace coterie::bench::verify
