unit_storage = executable('unit_storage',
  'forgetful_disk.cc', 'rig.cc', 'store_contract_test.cc', 'walker_test.cc',
  'engine/bad_sectors_test.cc', 'engine/compaction_test.cc',
  'engine/log_damage_test.cc', 'engine/log_store_commit_test.cc', 'engine/log_store_crash_test.cc',
  'engine/log_store_full_test.cc', 'engine/log_store_open_test.cc', 'engine/log_store_test.cc',
  'engine/encryption_test.cc', 'engine/large_values_test.cc', 'engine/value_crash_test.cc',
  'engine/counts_test.cc', 'engine/drops_test.cc', 'engine/partition_sizes_test.cc',
  'engine/pacing_test.cc', 'engine/streamed_test.cc',
  'values/packer_test.cc', 'values/value_files_test.cc',
  'log/log_format_test.cc', 'log/log_writer_test.cc', 'log/sync_gathering_test.cc',
  'overlay/arena_test.cc', 'overlay/entry_tree_test.cc',
  'records/client_context_test.cc', 'records/key_test.cc', 'records/merkle_tree_test.cc',
  'records/record_test.cc', 'records/register_test.cc', 'records/version_history_test.cc',
  'records/version_scope_test.cc', 'records/version_vector_test.cc', 'records/version_world.cc',
  'records/versions_test.cc',
  'engine/table_losses_test.cc', 'engine/snapshots_test.cc', 'lmdb/lmdb_files_test.cc',
  'lmdb/key_index_test.cc', 'lmdb/tree_cursor_test.cc',
  'runs/run_damage_test.cc', 'runs/run_faults_test.cc', 'runs/run_table_test.cc',
  'table/prefetch_pool_test.cc',
  implicit_include_directories: false, override_options: unit_options,
  dependencies: [unit_main, redis_formats, storage_fakes, lmdb, env])
test('unit storage', unit_storage, timeout: 600)

# This test has threads, for the thread sanitizer.
test('unit storage threads', executable('unit_storage_threads', 'forgetful_disk.cc',
  'engine/log_store_threads_test.cc', 'rig.cc',
  implicit_include_directories: false, override_options: unit_options,
  dependencies: [unit_main, redis_formats, storage_fakes, lmdb, env]), suite: 'tsan')

foreach bug, file : {'no fdatasync': 'log_store_crash', 'unsynced values': 'value_crash', 'reused values': 'value_crash',
                     'dropped markers': 'run_table', 'stale drafts': 'run_table', 'unsynced run names': 'run_faults',
                     'unproven absence': 'run_damage', 'uncovered values': 'run_damage', 'uncounted losses': 'table_losses',
                     'snapshot of later writes': 'snapshots', 'snapshot without values': 'snapshots',
                     'early drop': 'drops', 'cut without deaths': 'drops', 'endless pages': 'drops', 'cut beside drafts': 'run_table',
                     'gaps beside merges': 'run_table', 'streams below markers': 'run_table', 'unlogged answers': 'streamed',
                     'unchecked index': 'key_index'}
  plants += [['unit storage', bug, unit_storage, ['--abort-after=1', '--source-file=*/' + file + '_test.cc']]]
endforeach
