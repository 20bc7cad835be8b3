redis_formats_lib = static_library('coterie_redis_formats', 'databases.cc', 'partition_key.cc', 'records.cc', 'hash_records.cc',
  'catalog_records.cc', 'record_roles.cc', 'stream_records.cc', 'string_records.cc',
  cpp_args: fuzz_args, include_directories: root, implicit_include_directories: false, override_options: one_unit,
  dependencies: ring)
redis_formats = declare_dependency(link_with: redis_formats_lib, dependencies: ring)
