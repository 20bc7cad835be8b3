#pragma once

#include "client/admin_tool/command.h"

/// Each function returns one command of cluster-admin. --help lists the commands in the order of
/// the table in main.cc.
namespace coterie::admin_tool {

// Defined in status_command.cc:
[[nodiscard]] Command status_command();
// Defined in doctor/commands.cc:
[[nodiscard]] Command doctor_command();
[[nodiscard]] Command bundle_command();
// Defined in view_commands.cc:
[[nodiscard]] Command members_command();
[[nodiscard]] Command ring_command();
[[nodiscard]] Command explain_command();
[[nodiscard]] Command config_command();
// Defined in handoff_command.cc:
[[nodiscard]] Command handoff_command();
// Defined in repair_command.cc:
[[nodiscard]] Command repair_command();
[[nodiscard]] Command verify_command();
// Defined in scrub_command.cc:
[[nodiscard]] Command scrub_command();
// Defined in stage_commands.cc:
[[nodiscard]] Command join_command();
[[nodiscard]] Command leave_command();
[[nodiscard]] Command replace_command();
[[nodiscard]] Command weight_command();
[[nodiscard]] Command zone_command();
[[nodiscard]] Command replicas_command();
[[nodiscard]] Command remove_command();
// Defined in plan_commands.cc:
[[nodiscard]] Command plan_command();
[[nodiscard]] Command commit_command();
[[nodiscard]] Command unstage_command();
[[nodiscard]] Command clear_command();
// Defined in change_commands.cc:
[[nodiscard]] Command abort_command();
[[nodiscard]] Command pause_command();
[[nodiscard]] Command resume_command();
// Defined in drain_command.cc:
[[nodiscard]] Command drain_command();
// Defined in user_command.cc:
[[nodiscard]] Command user_command();
// Defined in bucket_command.cc:
[[nodiscard]] Command bucket_command();
// Defined in certificates_command.cc:
[[nodiscard]] Command certificates_command();
// Defined in keys_command.cc:
[[nodiscard]] Command keys_command();
// Defined in local_command.cc:
[[nodiscard]] Command local_command();
// Defined in backup_command.cc, restore_command.cc and verify_backup_command.cc:
[[nodiscard]] Command backup_command();
[[nodiscard]] Command restore_command();
[[nodiscard]] Command verify_backup_command();
// Defined in force_lineage_command.cc:
[[nodiscard]] Command force_lineage_command();
// Defined in transfers_command.cc:
[[nodiscard]] Command transfers_command();

}  // namespace coterie::admin_tool
