unit_ring = executable('unit_ring',
  'autopilot/balancing_test.cc', 'autopilot/healing_test.cc', 'autopilot/joining_test.cc',
  'birth_test.cc', 'bucket_entries_test.cc', 'epoch_codec_test.cc', 'epoch_test.cc', 'lineage_test.cc', 'paxos/acceptor_codec_test.cc', 'paxos/acceptor_test.cc',
  'paxos/proposer_test.cc',
  'feeds_test.cc', 'flush_steps_test.cc', 'indexes/definitions_test.cc', 'max_rate_test.cc', 'node_names_test.cc',
  'partition_marks_test.cc', 'placement_test.cc', 'plan/balance_test.cc', 'plan/beside_test.cc', 'plan/plan_test.cc', 'plan/report_test.cc', 'plan/resize_test.cc', 'plan/staged_test.cc', 'shares_test.cc', 'sites_test.cc', 'succession_test.cc', 'token_test.cc',
  'transition/entries_test.cc', 'transition/quorum_test.cc', 'transition/step_test.cc',
  include_directories: root, implicit_include_directories: false, override_options: unit_options,
  dependencies: [unit_main, ring])
test('unit ring', unit_ring)
foreach bug, file : {
  'autopilot forces plans': 'healing', 'autopilot ignores disks': 'healing',
  'autopilot ignores staged changes': 'healing', 'autopilot ignores upgrades': 'healing',
  'autopilot ignores zones': 'healing', 'autopilot is hasty after outages': 'healing',
  'autopilot removes several': 'healing', 'autopilot replaces drained nodes': 'healing',
  'autopilot trusts one member': 'healing', 'autopilot without a budget': 'healing',
  'autopilot swings': 'balancing', 'balancer ignores zones': 'balancing',
  'balancer moves data first': 'balancing',
}
  plants += [['unit ring', bug, unit_ring, ['--abort-after=1', '--source-file=*/' + file + '_test.cc']]]
endforeach
