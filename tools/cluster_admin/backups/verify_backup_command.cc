#include <cstdio>

#include "tools/cluster_admin/backups/backup_parts.h"
#include "tools/cluster_admin/commands.h"
#include "tools/cluster_admin/views/json.h"
#include "tools/cluster_admin/views/table.h"

namespace coterie::admin_tool {
namespace {

struct VerifyOptions {
  std::string directory;
  std::string key_file;
};

/// Verifies one backup. `before` is the result of verifying the previous backup.
Result<void> verify_one(const Backups& backups, const backup::Chain& chain,
                        const Result<void>& before) {
  if (chain.summary.builds_on > 0 && !before) return before;
  const backup::Blocks& own = chain.patches.back();
  if (auto fine = backup::verify_blocks(own, progress_of("reading " + own.name)); !fine)
    return fine;
  // Checking the backup's items means reading the whole chain, so do it only for the last backup of
  // a chain.
  const auto next = backups.open(chain.summary.number + 1);
  if (next && next->summary.builds_on > 0) return {};
  return backup::verify_items(chain, progress_of("verifying " + own.name));
}

int run_verify_backup(const Options& options, const VerifyOptions& own) {
  const auto backups = find_backups(options, own.directory, own.key_file);
  if (!backups) return backups.error();
  Json document = {{"format", 1}, {"ok", true}, {"backups", Json::array()}};
  Table table({{"backup", true},
               {"began"},
               {"cluster"},
               {"kind"},
               {"records", true},
               {"size", true},
               {"state"}});
  Result<void> verdict;
  for (const std::uint64_t each : backups->numbers) {
    const auto chain = backups->open(each);
    verdict = chain ? verify_one(*backups, *chain, verdict) : std::unexpected(chain.error());
    if (verdict && each == backups->numbers.back() && !own.key_file.empty() &&
        !chain->summary.key) {
      verdict = fail(ErrorCode::refused,
                     "the newest backup is not encrypted, so `restore --key-file` would refuse it");
    }
    if (!verdict) {
      const std::string& why = verdict.error().message;
      document["ok"] = false;
      document["backups"].push_back({{"number", each}, {"error", why}});
      table.add({{std::to_string(each)}, {}, {}, {}, {}, {}, {why, Color::bad}});
      continue;
    }
    const backup::Summary& summary = chain->summary;
    Json entry = Json::parse(summary.description);
    // Show only the number of accounts, because the accounts contain password hashes.
    entry["accounts"] = entry.at("accounts").size();
    entry.update({{"number", each},
                  {"error", nullptr},
                  {"full", summary.builds_on == 0},
                  {"encrypted", summary.key.has_value()},
                  {"snapshot", entry.value("snapshot", false)},
                  {"records", summary.tally.records},
                  {"stored_bytes", summary.file_bytes}});
    std::string state = "ok";
    if (!own.key_file.empty()) state += summary.key ? "; encrypted" : "; not encrypted";
    if (entry.at("snapshot") == false) state += "; no snapshot";
    for (const auto& warning : entry.at("warnings")) state += "; " + warning.get<std::string>();
    table.add({{std::to_string(each)},
               {utc_text(entry.at("began_ms"))},
               {entry.at("cluster").at("name").get<std::string>()},
               {summary.builds_on == 0 ? "full" : "incremental"},
               {with_commas(summary.tally.records)},
               {bytes_text(summary.file_bytes)},
               {state, Color::good}});
    document["backups"].push_back(entry);
  }
  std::fputs((options.json ? document.dump() + "\n" : table.text(wants_color())).c_str(), stdout);
  return document["ok"] == true ? exit_well : exit_degraded;
}

}  // namespace

Command verify_backup_command() {
  return command_with<VerifyOptions>(
      {.name = "verify-backup",
       .summary = "List the backups in a directory, and check every byte of them",
       .details = "This needs no cluster.",
       .examples = R"(
  cluster-admin verify-backup /var/backups/coterie)",
       .logs_in = false},
      [](OptionList& list, VerifyOptions& own) {
        list.add("DIRECTORY", own.directory, "the directory of the backups", {.is_required = true});
        add_key_option(list, own.key_file);
      },
      run_verify_backup);
}

}  // namespace coterie::admin_tool
