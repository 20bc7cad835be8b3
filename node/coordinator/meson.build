coordinator_lib = static_library('coterie_coordinator',
  'admission.cc', 'applies.cc', 'coordinator.cc', 'gets.cc', 'gets_repair.cc', 'latency_tracker.cc', 'merged_record.cc', 'parts.cc',
  'peer_load.cc', 'put_votes.cc', 'puts.cc', 'puts_ends.cc', 'puts_moves.cc', 'puts_stand_ins.cc',
  'read_plan.cc', 'request_memory.cc', 'scan_range.cc', 'scans.cc', 'scans_merge.cc',
  'timer_wheel.cc', 'visible.cc', 'backup_page.cc',
  include_directories: root, implicit_include_directories: false,
  dependencies: [base, ring, storage, replica, registers])
coordinator = declare_dependency(link_with: coordinator_lib, include_directories: root,
  dependencies: [base, ring, storage, registers])
