json_library = dependency('nlohmann_json', include_type: 'system')
command_line_lib = static_library('coterie_command_line', 'command_line.cc', 'error_json.cc',
  'time_text.cc', 'access.cc', 'profile.cc',
  include_directories: root, implicit_include_directories: false, override_options: sparing,
  dependencies: [client, cli11, json_library, dependency('tomlplusplus', include_type: 'system')])
command_line = declare_dependency(link_with: command_line_lib, include_directories: root)
