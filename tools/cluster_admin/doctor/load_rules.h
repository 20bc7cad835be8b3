#pragma once

#include "tools/cluster_admin/doctor/rules.h"

namespace coterie::admin_tool::doctor {

/// Finds nodes that answer much more slowly than their peers.
void check_speed(const Examination& cluster, Diagnosis& out);

/// Finds nodes that are refusing requests or whose CPUs are saturated.
void check_overload(const Examination& cluster, Diagnosis& out);

/// Finds a node that is much fuller or busier than the others. Proposes weights if they can help.
void check_balance(const Examination& cluster, Diagnosis& out);

}  // namespace coterie::admin_tool::doctor
