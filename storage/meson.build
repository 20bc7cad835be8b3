storage_sources = files(
  'file_names.cc', 'key_check.cc', 'walker.cc',
  'counts/shard_counts.cc', 'counts/weight.cc',
  'engine/checkpoint_parts.cc', 'engine/checkpoint_schedule.cc', 'engine/checkpointer.cc',
  'engine/damaged_partitions.cc', 'engine/log_store.cc', 'engine/merger.cc',
  'engine/partition_sizes.cc', 'engine/shard_data.cc', 'engine/size_sample.cc', 'engine/snapshots.cc',
  'engine/stored_sizes.cc',
  'engine/shard_trees.cc', 'engine/shard_values.cc', 'engine/store_health.cc', 'engine/store_recovery.cc',
  'engine/summary_walks.cc', 'engine/table_room.cc', 'engine/value_upkeep.cc',
  'engine/failed_disk.cc', 'engine/hidden_ranges.cc', 'engine/partition_drops.cc',
  'lmdb/environment.cc', 'lmdb/guard.cc', 'lmdb/lmdb_files.cc', 'lmdb/mapped_file.cc',
  'lmdb/remains.cc', 'lmdb/tree_cursor.cc',
  'log/committer.cc', 'log/log_batches.cc', 'log/log_format.cc', 'log/log_reader.cc',
  'log/log_writer.cc', 'log/segment_upkeep.cc', 'log/sync_gathering.cc',
  'merging/changes.cc', 'merging/counts.cc', 'merging/draft.cc', 'merging/elements.cc',
  'merging/tidying.cc', 'merging/values.cc',
  'overlay/arena.cc', 'overlay/entry_tree.cc', 'overlay/overlay.cc', 'overlay/overlay_memory.cc',
  'records/aliases.cc',
  'records/attempt_traces.cc',
  'records/client_context.cc', 'records/key.cc', 'records/merkle_tree.cc', 'records/record.cc',
  'records/register.cc', 'records/version_vector.cc', 'records/versions.cc',
  'runs/disk_reserve.cc', 'runs/key_filter.cc', 'runs/key_index.cc', 'runs/manifest.cc', 'runs/merge.cc',
  'runs/merge_policy.cc', 'runs/merged_cursor.cc', 'runs/merges.cc', 'runs/new_runs.cc',
  'runs/streamed_runs.cc',
  'runs/run_file.cc', 'runs/run_folder.cc', 'runs/run_table.cc', 'runs/version.cc',
  'table/prefetch_pool.cc', 'table/table.cc',
  'values/cipher.cc', 'values/data_keys.cc', 'values/packer.cc', 'values/resealer.cc',
  'values/value_collector.cc', 'values/value_files.cc', 'values/value_ledger.cc',
  'values/value_reader.cc', 'values/value_reference.cc',
)
storage_lib = static_library('coterie_storage', storage_sources,
  cpp_args: fuzz_args, include_directories: root, implicit_include_directories: false, override_options: one_unit,
  dependencies: [base, wire, packing, lmdb, openssl])
storage = declare_dependency(link_with: storage_lib, include_directories: root, dependencies: [base, wire, packing])

# Only tests and benchmarks link this library.
storage_fakes = declare_dependency(dependencies: storage, link_with: static_library('coterie_storage_fakes',
  'fakes/memory_store.cc', 'fakes/memory_table.cc', 'fakes/plain_files.cc',
  include_directories: root, implicit_include_directories: false, dependencies: storage))
