# The C++ build of Lua raises errors as exceptions. The pkg-config files of its modules would add the C build.
lua = [cpp.find_library('lua5.1-cjson'), cpp.find_library('lua5.1-bitop'),
  dependency('lua5.1-c++', include_type: 'system')]
lua_lib = static_library('coterie_lua',
  'lua/library.cc', 'lua/pattern_steps.cc', 'lua/sandbox.cc', 'lua/script.cc',
  'lua/values.cc',
  include_directories: root, implicit_include_directories: false,
  dependencies: [base, wire, storage, lua, dependency('nettle', include_type: 'system')])
redis_commands_lib = static_library('coterie_redis_commands',
  'commands/arguments.cc', 'commands/bit_fields.cc', 'commands/bits.cc',
  'commands/combine.cc', 'commands/command.cc', 'commands/connection.cc',
  'commands/hashes.cc', 'commands/keys.cc', 'commands/lcs.cc',
  'commands/list.cc', 'commands/lists.cc', 'commands/members.cc',
  'commands/permits.cc', 'commands/pubsub.cc', 'commands/ranges.cc',
  'commands/run.cc', 'commands/server.cc', 'commands/sets.cc',
  'commands/sort.cc', 'commands/sorted_set.cc',
  'commands/sorted_sets.cc', 'commands/strings.cc',
  'commands/transactions.cc',
  'formats/glob.cc', 'formats/keyspace.cc', 'formats/numbers.cc',
  'formats/reply.cc', 'formats/request.cc',
  'lua/scripts.cc',
  include_directories: root, implicit_include_directories: false, dependencies: registers)
redis_commands = declare_dependency(link_with: [redis_commands_lib, lua_lib], dependencies: registers)

redis_lib = static_library('coterie_redis',
  'redis_port.cc',
  'keyless/broadcasts.cc', 'keyless/channels.cc', 'keyless/cluster_facts.cc',
  'keyless/command_facts.cc', 'keyless/facts.cc', 'keyless/known_scripts.cc',
  'keyless/partition_walk.cc', 'keyless/whole_database.cc',
  'server/access.cc', 'server/acl_command.cc', 'server/acl_rules.cc', 'server/adoption.cc',
  'server/batch.cc',
  'server/blocked.cc', 'server/connection_commands.cc', 'server/context.cc', 'server/eventual.cc',
  'server/extension.cc', 'server/reader.cc', 'server/routing.cc', 'server/server.cc',
  'server/session.cc', 'server/subcommands.cc', 'server/transaction.cc', 'server/waits.cc',
  cpp_args: fuzz_args, include_directories: root, implicit_include_directories: false,
  dependencies: [node, accounts, redis_commands])
redis = declare_dependency(link_with: redis_lib, include_directories: root,
  dependencies: [node, accounts, redis_commands])
