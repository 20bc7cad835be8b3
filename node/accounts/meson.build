accounts_lib = static_library('coterie_accounts',
  'accounts.cc', 'keeper.cc', 'password_checks.cc', 'passwords.cc', 'user.cc', 'user_table.cc',
  'visitor.cc', '../ports/native/native_guard.cc', 'audit.cc',
  cpp_args: fuzz_args, include_directories: root, implicit_include_directories: false,
  dependencies: [node, sodium, dependency('nlohmann_json', include_type: 'system'), threads])
accounts = declare_dependency(link_with: accounts_lib, include_directories: root, dependencies: node)
# These files need both this library and that of the node, so they are compiled with the program.
node_accounts = files('../process/node_accounts.cc')
