#pragma once

#include "storage/records/record_roles.h"

namespace coterie::redis {

/// All that storage, registers and coordinators are told about Redis keys.
extern const RecordRoles record_roles;

}  // namespace coterie::redis
