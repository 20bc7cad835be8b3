# The C++ build of Lua raises errors as exceptions. The pkg-config files of its modules would add the C build.
lua = [cpp.find_library('lua5.1-cjson'), cpp.find_library('lua5.1-bitop'),
  dependency('lua5.1-c++', include_type: 'system')]
lua_lib = static_library('coterie_lua',
  'lua/library.cc', 'lua/message_pack.cc', 'lua/pattern_steps.cc', 'lua/sandbox.cc', 'lua/script.cc',
  'lua/registration.cc', 'lua/structs.cc', 'lua/values.cc',
  include_directories: root, implicit_include_directories: false,
  cpp_args: '-DOPENSSL_SUPPRESS_DEPRECATED',  # see sha1_hex()
  dependencies: [base, wire, storage, lua, openssl])
redis_commands_lib = static_library('coterie_redis_commands',
  'commands/arguments.cc', 'commands/bit_fields.cc', 'commands/bits.cc',
  'commands/combine.cc', 'commands/command.cc', 'commands/connection.cc',
  'commands/hashes.cc', 'commands/keys.cc', 'commands/lcs.cc',
  'commands/list.cc', 'commands/lists.cc', 'commands/members.cc',
  'commands/permits.cc', 'commands/pubsub.cc', 'commands/ranges.cc',
  'commands/run.cc', 'commands/server.cc', 'commands/sets.cc',
  'commands/sort.cc', 'commands/sorted_set.cc',
  'commands/sorted_sets.cc', 'commands/strings.cc',
  'commands/subcommands.cc', 'commands/transactions.cc',
  'commands/counters.cc', 'commands/dumps.cc',
  'commands/geo/geo.cc', 'commands/geo/geo_search.cc', 'commands/geo/geohash.cc',
  'commands/streams/entry_commands.cc', 'commands/streams/group_commands.cc',
  'commands/streams/info_command.cc', 'commands/streams/read_commands.cc', 'commands/streams/stream.cc',
  'commands/streams/stream_words.cc', 'commands/streams/streams.cc',
  'formats/glob.cc', 'formats/hyperloglog.cc', 'formats/keyspace.cc', 'formats/numbers.cc',
  'formats/reply.cc', 'formats/request.cc',
  'formats/notices.cc', 'lua/catalog.cc', 'lua/libraries.cc', 'lua/scripts.cc',
  include_directories: root, implicit_include_directories: false, dependencies: [registers, redis_dump],
  override_options: one_unit)
redis_commands = declare_dependency(link_with: [redis_commands_lib, lua_lib],
  dependencies: [registers, redis_dump])

redis_lib = static_library('coterie_redis',
  'redis_port.cc',
  'keyless/catalog_copy.cc', 'keyless/key_events.cc',
  'keyless/broadcasts.cc', 'keyless/channels.cc', 'keyless/cluster_facts.cc',
  'keyless/command_facts.cc', 'keyless/facts.cc', 'keyless/known_scripts.cc',
  'keyless/partition_walk.cc', 'keyless/whole_database.cc',
  'keyless/census.cc', 'keyless/info.cc', 'keyless/sentinel.cc',
  'server/observer.cc', 'server/operator_commands.cc', 'server/stopwatch.cc',
  'server/access.cc', 'server/acl_command.cc', 'server/acl_rules.cc', 'server/adoption.cc',
  'server/batch.cc',
  'server/blocked.cc', 'server/connection_commands.cc', 'server/context.cc', 'server/eventual.cc',
  'server/extension.cc', 'server/reader.cc', 'server/listings.cc', 'server/routing.cc', 'server/server.cc',
  'server/session.cc', 'server/transaction.cc', 'server/waits.cc',
  cpp_args: fuzz_args, include_directories: root, implicit_include_directories: false,
  dependencies: [node, accounts, redis_commands])
redis = declare_dependency(link_with: redis_lib, include_directories: root,
  dependencies: [node, accounts, redis_commands])
