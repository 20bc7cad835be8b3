redis_lib = static_library('coterie_redis',
  'batch.cc', 'blocked.cc', 'connection_commands.cc', 'context.cc', 'eventual.cc', 'reader.cc',
  'routing.cc', 'server.cc', 'session.cc', 'transaction.cc', 'waits.cc',
  'redis_port.cc', 'service_requests.cc',
  'extension.cc', 'broadcasts.cc', 'channels.cc', 'cluster_facts.cc', 'command_facts.cc', 'facts.cc',
  'known_scripts.cc', 'partition_walk.cc', 'subcommands.cc', 'whole_database.cc',
  'access.cc', 'acl_command.cc', 'acl_rules.cc',
  cpp_args: fuzz_args, include_directories: root, implicit_include_directories: false,
  dependencies: [node, accounts, registers])
redis = declare_dependency(link_with: redis_lib, include_directories: root,
  dependencies: [node, accounts, registers])
