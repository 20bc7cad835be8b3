replica_lib = static_library('coterie_replica',
  'attempts.cc', 'fence_state.cc', 'horizons.cc', 'merge.cc', 'merging_mint.cc', 'mint.cc', 'minted_keys.cc',
  'partition_copy.cc', 'precheck.cc', 'purge.cc', 'purge_state.cc', 'read.cc', 'register_votes.cc',
  include_directories: root, implicit_include_directories: false, dependencies: [base, wire, storage])
replica = declare_dependency(link_with: replica_lib, include_directories: root,
  dependencies: [base, wire, storage])
