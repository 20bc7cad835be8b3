coordinator_lib = static_library('coterie_coordinator',
  'admission.cc', 'linearizable/applies.cc', 'coordinator.cc', 'reads/gets.cc', 'reads/gets_repair.cc', 'common/latency_tracker.cc', 'reads/merged_record.cc', 'common/parts.cc',
  'common/peer_load.cc', 'writes/put_votes.cc', 'writes/puts.cc', 'writes/puts_ends.cc', 'writes/puts_moves.cc', 'writes/puts_stand_ins.cc',
  'reads/read_plan.cc', 'writes/request_memory.cc', 'reads/scan_range.cc', 'reads/scans.cc', 'reads/scans_merge.cc',
  'common/timer_wheel.cc', 'common/visible.cc', 'reads/backup_page.cc',
  include_directories: root, implicit_include_directories: false,
  dependencies: [base, ring, storage, replica, registers])
coordinator = declare_dependency(link_with: coordinator_lib, include_directories: root,
  dependencies: [base, ring, storage, registers])
