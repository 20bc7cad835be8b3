# The C++ build of Lua raises errors as exceptions. The pkg-config files of its modules would add the C build.
lua = [cpp.find_library('lua5.1-cjson'), cpp.find_library('lua5.1-bitop'),
  dependency('lua5.1-c++', include_type: 'system')]
lua_lib = static_library('coterie_lua',
  '../redis/lua/library.cc', '../redis/lua/pattern_steps.cc', '../redis/lua/sandbox.cc', '../redis/lua/script.cc',
  '../redis/lua/values.cc',
  include_directories: root, implicit_include_directories: false,
  dependencies: [base, wire, storage, lua, dependency('nettle', include_type: 'system')])
registers_lib = static_library('coterie_registers',
  'backup.cc', 'calls.cc', 'draft.cc', 'functions.cc', 'outcomes.cc', 'page_traffic.cc',
  'page_tree.cc', 'pages.cc', 'proposer.cc',
  '../redis/commands/arguments.cc', '../redis/commands/bit_fields.cc', '../redis/commands/bits.cc',
  '../redis/commands/combine.cc', '../redis/commands/command.cc', '../redis/commands/connection.cc',
  '../redis/commands/hashes.cc', '../redis/commands/keys.cc', '../redis/commands/lcs.cc',
  '../redis/commands/list.cc', '../redis/commands/lists.cc', '../redis/commands/members.cc',
  '../redis/commands/permits.cc', '../redis/commands/pubsub.cc', '../redis/commands/ranges.cc',
  '../redis/commands/run.cc', '../redis/commands/server.cc', '../redis/commands/sets.cc',
  '../redis/commands/sort.cc', '../redis/commands/sorted_set.cc',
  '../redis/commands/sorted_sets.cc', '../redis/commands/strings.cc',
  '../redis/commands/transactions.cc',
  '../redis/formats/glob.cc', '../redis/formats/keyspace.cc', '../redis/formats/numbers.cc',
  '../redis/formats/partition_key.cc', '../redis/formats/reply.cc', '../redis/formats/request.cc',
  '../redis/lua/scripts.cc',
  include_directories: root, implicit_include_directories: false,
  dependencies: [base, wire, ring, storage])
registers = declare_dependency(link_with: [registers_lib, lua_lib], include_directories: root,
  dependencies: [base, wire, ring, storage])
