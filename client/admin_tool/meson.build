admin_tool_lib = static_library('coterie_admin_tool',
  'bucket_command.cc', 'change_commands.cc', 'changes.cc', 'command.cc', 'drain_command.cc', 'fetch.cc',
  'force_lineage_command.cc', 'handoff_command.cc', 'plan_commands.cc', 'plan_views.cc',
  'removal.cc', 'repair_command.cc', 'repair_views.cc', 'scrub_command.cc',
  'stage_commands.cc', 'status_command.cc', 'status_merge.cc', 'status_view.cc', 'stream_views.cc', 'table.cc', 'talk.cc', 'transfer_views.cc',
  'transfers_command.cc', 'view_commands.cc', 'views.cc',
  'waiting.cc', 'watch.cc',
  'certificates.cc', 'certificates_command.cc', 'pem_files.cc', 'keys_command.cc',
  'local_cluster.cc', 'local_command.cc', 'local_config.cc', 'local_process.cc', 'local_readiness.cc',
  include_directories: root, implicit_include_directories: false,
  override_options: unhurried,
  dependencies: [base, client, cli11, command_line, nlohmann_json, httplib, libcrypto, threads, tomlplusplus])
admin_tool = declare_dependency(link_with: admin_tool_lib, include_directories: root,
  dependencies: [base, client, httplib])
