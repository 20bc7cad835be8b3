// The `doctor` and `bundle` commands.

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <cstring>
#include <ctime>
#include <thread>
#include <utility>

#include "base/env/posix/paths.h"
#include "tools/cli/command_line.h"
#include "tools/cluster_admin/commands.h"
#include "tools/cluster_admin/doctor/bundle.h"
#include "tools/cluster_admin/doctor/report.h"
#include "tools/cluster_admin/views/json.h"
#include "tools/cluster_admin/views/name_views.h"
#include "tools/cluster_admin/views/table.h"

namespace coterie::admin_tool {
namespace {

struct DoctorOptions {
  int duration_s = 5;
  std::string file;
};

/// The URL paths that the `bundle` command fetches from each node. None of the responses contains a
/// secret or a record's value.
constexpr std::string_view bundled_routes[] = {"/v1/status",  "/v1/config", "/v1/transfers",
                                               "/v1/handoff", "/v1/repair", "/v1/scrub",
                                               "/metrics"};

Result<std::string> body_of(const Result<Fetched>& answer) {
  if (!answer) return std::unexpected(answer.error());
  if (answer->status == 200) return answer->body;
  return fail(ErrorCode::refused,
              "the node answered with status " + std::to_string(answer->status));
}

void say_progress(const std::string& text) {
  if (::isatty(STDERR_FILENO) == 1) std::fprintf(stderr, "%s ...\n", text.c_str());
}

/// Fetches the documents that `doctor` examines. It samples the activity counters twice, so that
/// rates can be computed.
std::expected<doctor::Documents, int> observe(const Options& options, const DoctorOptions& own) {
  auto status = status_of_all(options);
  if (!status) return std::unexpected(status.error());
  const auto get = [&options](const char* path) {
    return body_of(ask_quietly(options, path)).value_or("");
  };
  doctor::Documents out{.status = *std::move(status),
                        .ring = get("/v1/ring"),
                        .activity_before = get("/v1/activity")};
  if (out.activity_before.empty()) return out;
  say_progress("watching the cluster for " + std::to_string(own.duration_s) + " s");
  std::this_thread::sleep_for(std::chrono::seconds(own.duration_s));
  out.activity = get("/v1/activity");
  return out;
}

int run_doctor(const Options& options, const DoctorOptions& own) {
  const auto documents = observe(options, own);
  if (!documents) return documents.error();
  const auto cluster = doctor::examine(*documents);
  if (!cluster) return not_understood(options, cluster.error().message);
  auto diagnosis = doctor::diagnose(*cluster);
  const NodeNames names = names_in(documents->status);
  for (auto& finding : diagnosis.findings) finding.text = names.added_to(finding.text);
  return show(
      options, doctor::report_document(diagnosis),
      Rendered{.text = doctor::report_text(diagnosis, wants_color()),
               .is_well = std::ranges::all_of(diagnosis.findings, &doctor::Finding::is_harmless)});
}

std::vector<doctor::BundlePart> collect(const Members& members, const doctor::Documents& seen) {
  const auto cluster = doctor::examine(seen);
  std::vector<doctor::BundlePart> parts = {
      {.name = "doctor",
       .text = cluster ? Result<std::string>(doctor::report_document(doctor::diagnose(*cluster)))
                       : std::unexpected(cluster.error())},
      {.name = "status", .text = seen.status},
      {.name = "activity_before", .text = seen.activity_before},
      {.name = "activity", .text = seen.activity},
      {.name = "ring", .text = seen.ring}};
  for (const auto route : bundled_routes) {
    const std::string path(route);
    say_progress("asking the nodes for " + path);
    const auto answers = fetch_all(members.access, members.doors, path);
    for (std::size_t i = 0; i < answers.size(); ++i) {
      parts.push_back({members.ids[i], path.substr(path.rfind('/') + 1), body_of(answers[i])});
    }
  }
  return parts;
}

std::string dated_bundle_name() {
  const std::time_t now = std::time(nullptr);
  std::tm utc{};
  std::array<char, 64> name{};
  std::strftime(name.data(), name.size(), "coterie-bundle-%Y%m%d-%H%M%S.json",
                ::gmtime_r(&now, &utc));
  return name.data();
}

/// Creates a file that only the current user can read. Removes the file if writing fails.
Result<void> write_bundle(const std::string& path, const std::string& text) {
  const int file = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (file < 0) return fail(ErrorCode::io, "cannot make " + path + ": " + std::strerror(errno));
  errno = ENOSPC;  // A partial write does not set errno. Report it as a full disk.
  const bool is_written = ::write(file, text.data(), text.size()) == std::ssize(text);
  if (::close(file) == 0 && is_written) return {};
  const std::string why = std::strerror(errno);
  ::unlink(path.c_str());
  return fail(ErrorCode::io, "cannot write " + path + ": " + why);
}

int run_bundle(const Options& options, const DoctorOptions& own) {
  const std::string path = own.file.empty() ? dated_bundle_name() : own.file;
  if (auto fit = check_file_path(path); !fit && path != "-") {
    return usage_error(options, fit.error().message);
  }
  if (path != "-" && ::access(path.c_str(), F_OK) == 0) {
    return usage_error(options, path + " exists already; name a new file");
  }
  const auto members = members_of(options, true);
  if (!members) return members.error();
  const auto documents = observe(options, own);
  if (!documents) return documents.error();
  const std::string bundle = doctor::bundle_document(collect(*members, *documents));
  if (path == "-") {
    if (std::fputs(bundle.c_str(), stdout) >= 0 && std::fflush(stdout) == 0) return exit_well;
    return complain(options, exit_degraded, "cannot write the bundle to standard output");
  }
  if (const auto written = write_bundle(path, bundle); !written) {
    return complain(options, exit_degraded, written.error());
  }
  const std::size_t missing = Json::parse(bundle).at("missing").size();
  std::string text = "wrote " + path + " (" + bytes_text(bundle.size()) +
                     ")\nIt has no secrets, keys or values, but it names addresses, paths, zones "
                     "and buckets.\n";
  if (missing > 0) {
    text += "Parts that could not be fetched: " + with_commas(missing) +
            ". Its field \"missing\" says why.\n";
  }
  const Json done = {{"format", 1}, {"file", path}, {"bytes", bundle.size()}, {"missing", missing}};
  return show(options, done.dump() + "\n", Rendered{.text = text});
}

void declare_duration(OptionList& list, DoctorOptions& own) {
  using std::chrono::seconds;
  tool::take_time(list.add("--duration", own.duration_s,
                           "measure load and speed for this time instead of 5s: 30s, 2m"),
                  {.unit = seconds(1), .least = seconds(1), .most = seconds(3600)});
}

}  // namespace

Command doctor_command() {
  return command_with<DoctorOptions>(
      {.name = "doctor",
       .summary = "Look for trouble that is building up, and say what to do",
       .details = "It checks clocks, versions, certificates, limits, siblings, the speed of each "
                  "node, and the spread of the load. It changes nothing.",
       .examples = R"(
  cluster-admin doctor                        exit code 0: nothing to worry about
  cluster-admin doctor --duration 1m          measure the load for a minute)"},
      declare_duration, run_doctor);
}

Command bundle_command() {
  return command_with<DoctorOptions>(
      {.name = "bundle",
       .summary = "Write the state of all nodes into one file for a bug report",
       .details = "The file is JSON. It has the findings of doctor, the ring, and the status, "
                  "settings and metrics of each node. It has no secrets, keys or values.",
       .examples = R"(
  cluster-admin bundle                        write coterie-bundle-DATE-TIME.json
  cluster-admin bundle - | gzip > bug.json.gz)"},
      [](OptionList& list, DoctorOptions& own) {
        list.add("file", own.file, "the new file, or - for standard output");
        declare_duration(list, own);
      },
      run_bundle);
}

}  // namespace coterie::admin_tool
