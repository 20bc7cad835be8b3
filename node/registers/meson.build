registers_lib = static_library('coterie_registers',
  'draft.cc', 'functions.cc', 'proposer.cc',
  'redis/bits.cc', 'redis/command.cc', 'redis/connection.cc', 'redis/hashes.cc', 'redis/keys.cc',
  'redis/glob.cc',
  'redis/keyspace.cc', 'redis/lists.cc', 'redis/numbers.cc', 'redis/pubsub.cc', 'redis/reply.cc',
  'redis/request.cc', 'redis/run.cc', 'redis/scripts.cc', 'redis/server.cc', 'redis/sets.cc',
  'redis/sorted_sets.cc', 'redis/strings.cc', 'redis/transactions.cc',
  include_directories: root, implicit_include_directories: false,
  dependencies: [base, wire, ring, storage])
registers = declare_dependency(link_with: registers_lib, include_directories: root,
  dependencies: [base, wire, ring, storage])
