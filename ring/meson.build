ring_lib = static_library('coterie_ring',
  'assignment_flow.cc', 'autopilot_state.cc', 'birth.cc', 'bucket_entries.cc', 'epoch.cc', 'epoch_check.cc',
  'epoch_codec.cc', 'feeds.cc', 'file_store.cc', 'indexes/definitions.cc', 'lineage.cc', 'node_names.cc', 'owner_order.cc',
  'partition_marks.cc', 'placement.cc', 'shares.cc', 'sites.cc', 'succession.cc', 'tilts.cc', 'token.cc',
  'autopilot/balancer.cc', 'autopilot/budget.cc', 'autopilot/decision.cc', 'autopilot/healing.cc',
  'autopilot/situation.cc',
  'flush/steps.cc',
  'paxos/acceptor.cc', 'paxos/acceptor_codec.cc', 'paxos/proposer.cc',
  'plan/balance.cc', 'plan/disk_need.cc', 'plan/members.cc', 'plan/plan.cc', 'plan/quorum_steps.cc',
  'plan/report.cc', 'plan/staged.cc', 'plan/under_way.cc',
  'transition/configuration.cc', 'transition/entries.cc', 'transition/place_quorum.cc',
  'transition/resize.cc', 'transition/sources.cc', 'transition/step.cc',
  cpp_args: fuzz_args, include_directories: root, implicit_include_directories: false, override_options: one_unit, dependencies: [base])
ring = declare_dependency(link_with: ring_lib, include_directories: root, dependencies: [base])
