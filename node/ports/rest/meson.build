# These files read what clients send, so the fuzzer covers them.
rest_formats_lib = static_library('coterie_rest_formats',
  'formats/answers.cc', 'formats/json.cc', 'formats/queries.cc', 'formats/requests.cc', 'formats/texts.cc',
  'formats/url.cc',
  cpp_args: fuzz_args, link_with: http_lib,
  # Without optimization, fuzzing these files would take many minutes.
  override_options: one_unit + (get_option('b_sanitize') == 'none' ? unhurried : []),
  include_directories: root, implicit_include_directories: false, dependencies: [base, wire, nlohmann_json])
rest_formats = declare_dependency(link_with: rest_formats_lib, include_directories: root, dependencies: [base, wire])

rest_lib = static_library('coterie_rest',
  'exchange.cc', 'guard.cc', 'records.cc', 'rest_port.cc', 'routes.cc',
  'handlers/batches.cc', 'handlers/cluster.cc', 'handlers/feeds.cc', 'handlers/indexes.cc', 'handlers/keys.cc',
  'handlers/ranges.cc', 'handlers/transactions.cc',
  override_options: one_unit + unhurried,
  include_directories: root, implicit_include_directories: false, dependencies: [rest_formats, accounts, client])
rest = declare_dependency(link_with: rest_lib, dependencies: [rest_formats, accounts, client])
