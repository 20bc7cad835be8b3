registers_lib = static_library('coterie_registers',
  'backup.cc', 'calls.cc', 'draft.cc', 'flush.cc', 'functions.cc', 'quorum_read.cc',
  'outcomes.cc', 'page_traffic.cc',
  'page_tree.cc', 'pages.cc', 'proposer.cc', 'ranges.cc', 'rehearsal.cc',
  'transactions/borrower.cc', 'transactions/rpcs.cc', 'transactions/attempt.cc',
  'transactions/graft.cc', 'transactions/large_change.cc', 'transactions/large_rpcs.cc',
  'transactions/other_drafts.cc', 'transactions/settlements.cc',
  include_directories: root, implicit_include_directories: false,
  dependencies: [base, wire, ring, storage])
registers = declare_dependency(link_with: registers_lib, include_directories: root,
  dependencies: [base, wire, ring, storage])
