#pragma once

#include "tools/cluster_admin/command.h"

/// Each function returns one command of cluster-admin. --help lists the commands in the order of
/// the table in main.cc.
namespace coterie::admin_tool {

// Defined in commands/status_command.cc:
[[nodiscard]] Command status_command();
// Defined in doctor/commands.cc:
[[nodiscard]] Command doctor_command();
[[nodiscard]] Command bundle_command();
// Defined in commands/view_commands.cc:
[[nodiscard]] Command members_command();
[[nodiscard]] Command ring_command();
[[nodiscard]] Command explain_command();
[[nodiscard]] Command config_command();
// Defined in commands/handoff_command.cc:
[[nodiscard]] Command handoff_command();
// Defined in commands/repair_command.cc:
[[nodiscard]] Command repair_command();
[[nodiscard]] Command verify_command();
// Defined in commands/scrub_command.cc:
[[nodiscard]] Command scrub_command();
// Defined in commands/compact_command.cc:
[[nodiscard]] Command compact_command();
// Defined in commands/stage_commands.cc:
[[nodiscard]] Command join_command();
[[nodiscard]] Command leave_command();
[[nodiscard]] Command replace_command();
[[nodiscard]] Command weight_command();
[[nodiscard]] Command zone_command();
[[nodiscard]] Command site_command();
[[nodiscard]] Command replicas_command();
[[nodiscard]] Command remove_command();
[[nodiscard]] Command balance_command();
// Defined in commands/autopilot_command.cc:
[[nodiscard]] Command autopilot_command();
// Defined in commands/plan_commands.cc:
[[nodiscard]] Command plan_command();
[[nodiscard]] Command commit_command();
[[nodiscard]] Command unstage_command();
[[nodiscard]] Command clear_command();
// Defined in commands/change_commands.cc:
[[nodiscard]] Command abort_command();
[[nodiscard]] Command pause_command();
[[nodiscard]] Command resume_command();
// Defined in commands/drain_command.cc:
[[nodiscard]] Command drain_command();
// Defined in commands/user_command.cc:
[[nodiscard]] Command user_command();
// Defined in commands/bucket_command.cc:
[[nodiscard]] Command bucket_command();
// Defined in commands/index_command.cc:
[[nodiscard]] Command index_command();
// Defined in commands/certificates_command.cc:
[[nodiscard]] Command certificates_command();
// Defined in commands/keys_command.cc:
[[nodiscard]] Command keys_command();
// Defined in local/local_command.cc:
[[nodiscard]] Command local_command();
// Defined in backups/backup_command.cc, backups/restore_command.cc and
// backups/verify_backup_command.cc:
[[nodiscard]] Command backup_command();
[[nodiscard]] Command restore_command();
[[nodiscard]] Command verify_backup_command();
// Defined in commands/force_lineage_command.cc:
[[nodiscard]] Command force_lineage_command();
// Defined in commands/transfers_command.cc:
[[nodiscard]] Command transfers_command();
// Defined in commands/rates_command.cc:
[[nodiscard]] Command rates_command();

}  // namespace coterie::admin_tool
