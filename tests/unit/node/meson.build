test('unit node', executable('unit_node',
  'control/birth_test.cc', 'control/cluster_clock_test.cc',
  'control/change_driver_test.cc',
  'control/control_test.cc',
  'control/joining_test.cc', 'control/node_facts_test.cc', 'control/orders_test.cc', 'control/staging_test.cc',
  'control/known_kinds_test.cc', 'control/deletion_support_test.cc', 'control/life_marks_test.cc', 'control/moved_test.cc', 'control/restored_test.cc', 'control/strangers_test.cc',
  'control/voting_test.cc',
  'cluster_name_test.cc',
  'cluster_settings_test.cc',
  'config_test.cc', 'copy_purges_test.cc',
  'descriptor_watch_test.cc',
  'durable_gate_test.cc',
  'fallback_copies_test.cc',
  'forwards_test.cc', 'held_copies_test.cc',
  'control/epoch_log_test.cc',
  'identity_test.cc',
  'local_copies_test.cc',
  'native_protocol_test.cc', 'peer_links_test.cc',
  'recover_as_test.cc',
  'ring_view_test.cc',
  'run_note_test.cc',
  'shard_changes_test.cc',
  'shard_handoff_test.cc',
  'shard_lifecycle_test.cc',
  'shard_parking_test.cc',
  'shard_test.cc',
  'signals_test.cc', 'vote_pauses_test.cc',
  'waiting_requests_test.cc',
  'activity_test.cc',
  'control/gossip_keys_test.cc',
  implicit_include_directories: false, override_options: unit_options,
  dependencies: [unit_main, node, sim_env]), suite: 'unit')

# This test has threads, for the thread sanitizer.
test('unit node threads', executable('unit_node_threads', 'shard_thread_test.cc',
  implicit_include_directories: false, override_options: unit_options,
  dependencies: [unit_main, node, sim_env]), suite: 'unit')

# These tests have a program of their own, so that planted bugs can be tried with it. The file with
# the bug is linked before the library, so it replaces the library's version.
unit_changes = executable('unit_changes', 'copy_change_test.cc',
  implicit_include_directories: false, override_options: unit_options,
  dependencies: [unit_main, node, sim_env])
test('unit changes', unit_changes, suite: 'unit')
foreach plant : [
  ['early fence', '../../../node/copy_fences.cc'],
  ['kept actor', '../../../node/held_copies.cc'],
  ['unfenced replica', '../../../node/replica/partition_copy.cc'],
  ['early delete', '../../../ring/transition/configuration.cc'],
]
  name = plant[0].underscorify()
  test('unit changes see ' + plant[0], executable('unit_changes_' + name, files(plant[1]),
    link_args: first_wins, cpp_args: '-DCOTERIE_PLANT_' + name.to_upper(),
    objects: unit_changes.extract_objects('copy_change_test.cc'),
    implicit_include_directories: false, override_options: unit_options,
    dependencies: [unit_main, node, sim_env]), suite: 'planted', should_fail: true)
endforeach
