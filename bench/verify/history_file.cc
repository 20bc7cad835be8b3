#include "bench/verify/history_file.h"

#include <algorithm>
#include <fstream>
#include <stdexcept>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

namespace coterie::bench::verify {
namespace {

using Line = nlohmann::ordered_json;

constexpr int history_format = 1;

// These functions throw, as the JSON library does. read_history() catches both.

template <class Number>
Number number_of(const Line& value) {
  const bool fits = value.is_number_unsigned()
                        ? std::in_range<Number>(value.get<std::uint64_t>())
                        : value.is_number_integer() && std::in_range<Number>(value.get<Value>());
  if (!fits) throw std::invalid_argument("a field is not a whole number in its range");
  return value.get<Number>();
}

template <class Enum, std::size_t count>
Enum named(const std::array<std::string_view, count>& names, const Line& value) {
  const auto text = value.get<std::string>();
  const auto found = std::ranges::find(names, text);
  if (found == names.end()) throw std::invalid_argument("\"" + text + "\" is unknown");
  return static_cast<Enum>(found - names.begin());
}

History history_in(const Line& head) {
  if (head.at("format") != history_format) throw std::invalid_argument("its format is unknown");
  History history{.seed = number_of<std::uint64_t>(head.at("seed")),
                  .duration = number_of<Micros>(head.at("duration_us")),
                  .troubles = head.at("troubles").get<std::vector<std::string>>()};
  for (const Line& part : head.at("parts")) {
    history.parts.push_back(
        {.workload = named<Workload>(workload_names, part.at("workload")),
         .variant = part.at("variant").get<std::string>(),
         .is_last_write_wins = part.at("last_write_wins").get<bool>(),
         .may_be_stale = part.at("may_be_stale").get<bool>(),
         .first_error = part.at("first_error").get<std::string>(),
         .clock_error = number_of<Micros>(part.value("clock_error_us", Line(0)))});
  }
  for (const Line& fault : head.at("faults")) {
    history.faults.push_back({.kind = named<FaultKind>(fault_names, fault.at("kind")),
                              .nodes = fault.at("nodes").get<std::string>(),
                              .start = number_of<Micros>(fault.at("start_us")),
                              .end = number_of<Micros>(fault.at("end_us")),
                              .is_aimed = fault.value("aimed", false)});
  }
  for (const Line& ended : head.at("exits")) {
    history.exits.push_back(
        {number_of<Micros>(ended.at("at_us")), ended.at("text").get<std::string>()});
  }
  return history;
}

Operation operation_in(const Line& line) {
  Operation out{.action = named<Action>(action_names, line.at("action")),
                .outcome = named<Outcome>(outcome_names, line.at("outcome")),
                .is_weak = line.value("weak", false),
                .is_final = line.value("final", false),
                .lacks_context = line.value("no_context", false),
                .route = named<Route>(route_names, line.value("route", Line("native"))),
                .reach = named<Reach>(reach_names, line.value("quorum", Line("usual"))),
                .part = number_of<std::uint16_t>(line.at("part")),
                .client = number_of<std::uint32_t>(line.at("client")),
                .key = number_of<std::uint32_t>(line.at("key")),
                .start = number_of<Micros>(line.at("start_us")),
                .end = number_of<Micros>(line.at("end_us")),
                .value = number_of<Value>(line.at("value")),
                .argument = number_of<Value>(line.at("argument"))};
  if (out.has_error()) out.error = error_named(line.at("error").get<std::string>());
  for (const Line& value : line.at("values")) out.values.push_back(number_of<Value>(value));
  return out;
}

}  // namespace

ErrorCode error_named(std::string_view text) {
  for (int code = 1; code <= static_cast<int>(last_error_code); ++code) {
    if (name(static_cast<ErrorCode>(code)) == text) return static_cast<ErrorCode>(code);
  }
  return ErrorCode::internal;
}

std::string json_of(const Operation& operation) {
  std::string manner = operation.lacks_context ? R"(,"no_context":true)" : "";
  if (operation.route != Route::native) {
    manner += fmt::format(R"(,"route":"{}")", name_in(route_names, operation.route));
  }
  if (operation.reach != Reach::usual) {
    manner += fmt::format(R"(,"quorum":"{}")", name_in(reach_names, operation.reach));
  }
  return fmt::format(
      R"({{"part":{},"client":{},"key":{},"action":"{}","start_us":{},"end_us":{},"value":{},)"
      R"("argument":{},"values":[{}],"outcome":"{}"{}{}{}{}}})",
      operation.part, operation.client, operation.key, name_in(action_names, operation.action),
      operation.start, operation.end, operation.value, operation.argument,
      fmt::join(operation.values, ","), name_in(outcome_names, operation.outcome),
      operation.has_error() ? fmt::format(R"(,"error":"{}")", name(operation.error)) : "",
      operation.is_weak ? R"(,"weak":true)" : "", operation.is_final ? R"(,"final":true)" : "",
      manner);
}

void write_history(std::ostream& out, const History& history) {
  Line head = {{"format", history_format},
               {"seed", history.seed},
               {"duration_us", history.duration},
               {"operations", history.operations.size()},
               {"troubles", history.troubles}};
  for (const char* list : {"parts", "faults", "exits"}) head[list] = Line::array();
  for (const Part& part : history.parts) {
    head["parts"].push_back({{"workload", name_in(workload_names, part.workload)},
                             {"variant", part.variant},
                             {"last_write_wins", part.is_last_write_wins},
                             {"may_be_stale", part.may_be_stale},
                             {"first_error", part.first_error},
                             {"clock_error_us", part.clock_error}});
  }
  for (const Fault& fault : history.faults) {
    head["faults"].push_back({{"kind", name_in(fault_names, fault.kind)},
                              {"nodes", fault.nodes},
                              {"start_us", fault.start},
                              {"end_us", fault.end},
                              {"aimed", fault.is_aimed}});
  }
  for (const NodeExit& ended : history.exits) {
    head["exits"].push_back({{"at_us", ended.at}, {"text", ended.text}});
  }
  out << head.dump(-1, ' ', false, Line::error_handler_t::replace) << '\n';
  for (const Operation& operation : history.operations) out << json_of(operation) << '\n';
}

Result<History> read_history(std::istream& in, const std::string& file_name) {
  std::size_t number = 1;
  try {
    std::string text;
    if (!std::getline(in, text)) throw std::invalid_argument("it is empty, or cannot be read");
    if (text.contains('\0')) throw std::invalid_argument("it is not text in UTF-8");
    const Line head = Line::parse(text);
    History history = history_in(head);
    const auto count = number_of<std::size_t>(head.at("operations"));
    // The final reads come on top of the limit of a run.
    if (count > 2 * operations_most) throw std::invalid_argument("it has too many operations");
    for (++number; std::getline(in, text); ++number) {
      if (text.find_first_not_of(" \t\r") == std::string::npos) continue;
      if (history.operations.size() == count)
        throw std::invalid_argument("it goes on after its last operation");
      history.operations.push_back(operation_in(Line::parse(text)));
    }
    if (history.operations.size() == count) return history;
    throw std::invalid_argument(
        fmt::format("it is cut off after {} of {} operations", history.operations.size(), count));
  } catch (const std::exception& error) {
    return fail(ErrorCode::invalid_argument,
                fmt::format("{}:{}: this is not a whole history of --history: {}", file_name,
                            number, error.what()));
  }
}

Result<History> read_history(const std::string& path) {
  std::ifstream in(path);
  if (!in) return fail(ErrorCode::invalid_argument, path + " cannot be read");
  return read_history(in, path);
}

}  // namespace coterie::bench::verify
