# The C++ build of Lua raises errors as exceptions. The pkg-config files of its modules would add the C build.
lua = [cpp.find_library('lua5.1-cjson'), cpp.find_library('lua5.1-bitop'),
  dependency('lua5.1-c++', include_type: 'system')]
lua_lib = static_library('coterie_lua',
  'redis/lua/library.cc', 'redis/lua/pattern_steps.cc', 'redis/lua/sandbox.cc', 'redis/lua/script.cc',
  'redis/lua/values.cc',
  include_directories: root, implicit_include_directories: false,
  dependencies: [base, wire, storage, lua, dependency('nettle', include_type: 'system')])
registers_lib = static_library('coterie_registers',
  'calls.cc', 'draft.cc', 'functions.cc', 'outcomes.cc', 'page_traffic.cc', 'page_tree.cc', 'pages.cc',
  'proposer.cc',
  'redis/bits.cc', 'redis/command.cc', 'redis/connection.cc', 'redis/hashes.cc', 'redis/keys.cc',
  'redis/arguments.cc', 'redis/bit_fields.cc', 'redis/combine.cc', 'redis/glob.cc', 'redis/lcs.cc',
  'redis/list.cc', 'redis/members.cc', 'redis/ranges.cc', 'redis/sort.cc', 'redis/sorted_set.cc',
  'redis/keyspace.cc', 'redis/lists.cc', 'redis/numbers.cc', 'redis/pubsub.cc', 'redis/reply.cc',
  'redis/request.cc', 'redis/run.cc', 'redis/scripts.cc', 'redis/server.cc', 'redis/sets.cc',
  'redis/sorted_sets.cc', 'redis/strings.cc', 'redis/transactions.cc',
  'redis/partition_key.cc', 'backup.cc', 'redis/permits.cc',
  include_directories: root, implicit_include_directories: false,
  dependencies: [base, wire, ring, storage])
registers = declare_dependency(link_with: [registers_lib, lua_lib], include_directories: root,
  dependencies: [base, wire, ring, storage])
