storage_sources = files(
  'file_names.cc', 'key_check.cc',
  'engine/checkpoint_parts.cc', 'engine/checkpoint_schedule.cc', 'engine/checkpointer.cc',
  'engine/compactor.cc', 'engine/damaged_partitions.cc', 'engine/log_store.cc', 'engine/shard_data.cc',
  'engine/shard_trees.cc', 'engine/shard_values.cc', 'engine/store_health.cc', 'engine/store_recovery.cc',
  'engine/table_room.cc', 'engine/tree_deepening.cc', 'engine/value_upkeep.cc',
  'log/committer.cc', 'log/log_batches.cc', 'log/log_format.cc', 'log/log_reader.cc',
  'log/log_writer.cc', 'log/segment_upkeep.cc',
  'overlay/arena.cc', 'overlay/entry_tree.cc', 'overlay/overlay.cc', 'overlay/overlay_memory.cc',
  'records/client_context.cc', 'records/key.cc', 'records/merkle_tree.cc', 'records/record.cc',
  'records/register.cc', 'records/version_vector.cc', 'records/versions.cc',
  'table/lmdb_calls.cc', 'table/lmdb_copy.cc', 'table/lmdb_file.cc', 'table/lmdb_lock.cc',
  'table/lmdb_table.cc', 'table/prefetch_pool.cc',
  'values/cipher.cc', 'values/data_keys.cc', 'values/packer.cc', 'values/resealer.cc',
  'values/value_collector.cc', 'values/value_files.cc', 'values/value_ledger.cc',
  'values/value_reader.cc', 'values/value_reference.cc',
)
storage_lib = static_library('coterie_storage', storage_sources,
  cpp_args: fuzz_args, include_directories: root, implicit_include_directories: false, override_options: one_unit,
  dependencies: [base, packing, lmdb, openssl])
storage = declare_dependency(link_with: storage_lib, include_directories: root, dependencies: [base, packing])

# Only tests and benchmarks link this library.
storage_fakes = declare_dependency(dependencies: storage, link_with: static_library('coterie_storage_fakes',
  'fakes/memory_store.cc', 'fakes/memory_table.cc',
  include_directories: root, implicit_include_directories: false, dependencies: storage))
