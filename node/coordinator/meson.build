coordinator_lib = static_library('coterie_coordinator',
  'coordinator.cc', 'reading_puts.cc',
  'common/latency_tracker.cc', 'common/parts.cc', 'common/timer_wheel.cc', 'common/visible.cc',
  'linearizable/applies.cc', 'linearizable/apply_calls.cc', 'linearizable/driver.cc',
  'linearizable/paxos_driver.cc', 'linearizable/round.cc',
  'reads/backup_page.cc', 'reads/get_state.cc', 'reads/gets.cc', 'reads/page_merge.cc',
  'reads/page_repair.cc', 'reads/read_plan.cc', 'reads/read_repair.cc', 'reads/scan_range.cc',
  'reads/scans.cc', 'reads/session_get.cc', 'sessions/floors.cc',
  'writes/put_votes.cc', 'writes/puts.cc', 'writes/replication.cc', 'writes/request_memory.cc',
  include_directories: root, implicit_include_directories: false,
  dependencies: [base, ring, storage, replica, registers])
coordinator = declare_dependency(link_with: coordinator_lib, include_directories: root,
  dependencies: [base, ring, storage, registers])
