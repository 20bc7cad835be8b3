replica_lib = static_library('coterie_replica',
  'rules/fence_state.cc', 'rules/merge.cc', 'rules/mint.cc', 'rules/minted_keys.cc',
  'rules/partition_copy.cc', 'rules/purge.cc', 'rules/purge_state.cc', 'rules/read.cc',
  'rules/register_votes.cc',
  include_directories: root, implicit_include_directories: false, dependencies: [base, wire, storage])
replica = declare_dependency(link_with: replica_lib, include_directories: root,
  dependencies: [base, wire, storage])
