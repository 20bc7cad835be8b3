coordinator_lib = static_library('coterie_coordinator',
  'coordinator.cc', 'reading_puts.cc',
  'common/latency_tracker.cc', 'common/parts.cc', 'common/peer_load.cc', 'common/timer_wheel.cc',
  'common/visible.cc',
  'linearizable/applies.cc', 'linearizable/apply_calls.cc', 'linearizable/driver.cc',
  'linearizable/paxos_driver.cc', 'linearizable/round.cc',
  'reads/backup_page.cc', 'reads/gets.cc', 'reads/merged_record.cc', 'reads/read_plan.cc',
  'reads/scan_range.cc', 'reads/scans.cc',
  'sessions/floors.cc', 'reads/page_repair.cc',
  'writes/put_votes.cc', 'writes/puts.cc', 'writes/request_memory.cc',
  include_directories: root, implicit_include_directories: false,
  dependencies: [base, ring, storage, replica, registers])
coordinator = declare_dependency(link_with: coordinator_lib, include_directories: root,
  dependencies: [base, ring, storage, registers])
