backup_lib = static_library('coterie_backup',
  'blocks.cc', 'cipher.cc', 'cluster_copy.cc', 'directory.cc', 'items.cc', 'register_copy.cc', 'restore.cc',
  'live_copy.cc', 'restore_batches.cc', 'run_id.cc', 's3_comparison.cc', 's3_restore.cc',
  'shards.cc', 'snapshot.cc', 'snapshot_copy.cc', 'snapshot_registers.cc',
  include_directories: root, implicit_include_directories: false, override_options: one_unit + spared_if_quick,
  dependencies: [client, packing, sodium])
backup = declare_dependency(link_with: backup_lib, dependencies: [client, packing])
