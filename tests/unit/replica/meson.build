unit_replica = executable('unit_replica',
  'attempts_test.cc', 'fence_state_test.cc', 'horizons_test.cc', 'late_attempts_test.cc',
  'merge_test.cc', 'merging_test.cc', 'mint_test.cc', 'minted_keys_test.cc', 'partition_copy_test.cc',
  'purge_state_test.cc', 'purge_test.cc', 'register_votes_test.cc',
  implicit_include_directories: false, override_options: unit_options, dependencies: [unit_main, base, storage, replica])
test('unit replica', unit_replica)
plants += [['unit replica', 'attempts not adopted', unit_replica, '--source-file=*/merging_test.cc']]
plants += [['unit replica', 'horizon outlasts a loss', unit_replica, '--source-file=*/horizons_test.cc']]
