redis_lib = static_library('coterie_redis',
  'redis_port.cc',
  'keyless/broadcasts.cc', 'keyless/channels.cc', 'keyless/cluster_facts.cc',
  'keyless/command_facts.cc', 'keyless/facts.cc', 'keyless/known_scripts.cc',
  'keyless/partition_walk.cc', 'keyless/whole_database.cc',
  'server/access.cc', 'server/acl_command.cc', 'server/acl_rules.cc', 'server/batch.cc',
  'server/blocked.cc', 'server/connection_commands.cc', 'server/context.cc', 'server/eventual.cc',
  'server/extension.cc', 'server/reader.cc', 'server/routing.cc', 'server/server.cc',
  'server/session.cc', 'server/subcommands.cc', 'server/transaction.cc', 'server/waits.cc',
  '../service/service_requests.cc',
  cpp_args: fuzz_args, include_directories: root, implicit_include_directories: false,
  dependencies: [node, accounts, registers])
redis = declare_dependency(link_with: redis_lib, include_directories: root,
  dependencies: [node, accounts, registers])
