test('unit storage', executable('unit_storage',
  'forgetful_disk.cc', 'rig.cc', 'store_contract_test.cc',
  'engine/bad_sectors_test.cc', 'engine/compaction_test.cc',
  'engine/log_damage_test.cc', 'engine/log_store_commit_test.cc', 'engine/log_store_crash_test.cc',
  'engine/log_store_full_test.cc', 'engine/log_store_open_test.cc', 'engine/log_store_test.cc',
  'engine/encryption_test.cc', 'engine/large_values_test.cc', 'engine/value_crash_test.cc',
  'values/packer_test.cc', 'values/value_files_test.cc',
  'log/log_format_test.cc', 'log/log_writer_test.cc',
  'overlay/arena_test.cc', 'overlay/entry_tree_test.cc',
  'records/client_context_test.cc', 'records/key_test.cc', 'records/merkle_tree_test.cc',
  'records/record_test.cc', 'records/register_test.cc', 'records/version_history_test.cc',
  'records/version_scope_test.cc', 'records/version_vector_test.cc', 'records/version_world.cc',
  'records/versions_test.cc',
  'table/lmdb_table_test.cc', 'table/prefetch_pool_test.cc',
  implicit_include_directories: false, override_options: unit_options,
  dependencies: [unit_main, storage_fakes, lmdb, env]), timeout: 600, priority: 60)

# This test has threads, for the thread sanitizer.
test('unit storage threads', executable('unit_storage_threads', 'forgetful_disk.cc',
  'engine/log_store_threads_test.cc', 'rig.cc',
  implicit_include_directories: false, override_options: unit_options,
  dependencies: [unit_main, storage_fakes, lmdb, env]))

# The test must notice a log that does not sync. This log writer replaces the library's version.
test('unit storage sees a missing fdatasync', executable('unit_storage_no_fdatasync',
  'forgetful_disk.cc',
  'engine/log_store_crash_test.cc',
  'rig.cc',
  files('../../../storage/log/log_writer.cc'),
  link_args: first_wins, cpp_args: '-DCOTERIE_PLANT_NO_FDATASYNC',
  implicit_include_directories: false, override_options: unit_options,
  dependencies: [unit_main, storage_fakes]),
  suite: 'planted', should_fail: true, timeout: 120)

# The test must notice if large values are not synced, or if the log reuses a segment that holds some.
foreach planted : [['unsynced', 'values/value_files.cc'], ['reused', 'log/log_writer.cc']]
  test('unit storage sees ' + planted[0] + ' values', executable('unit_storage_' + planted[0] + '_values',
    'forgetful_disk.cc', 'engine/value_crash_test.cc', 'rig.cc', files('../../../storage/' + planted[1]),
    link_args: first_wins, cpp_args: '-DCOTERIE_PLANT_' + planted[0].to_upper() + '_VALUES',
    implicit_include_directories: false, override_options: unit_options,
    dependencies: [unit_main, storage_fakes]),
    suite: 'planted', should_fail: true, timeout: 120)
endforeach
