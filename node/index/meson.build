icu = dependency('icu-uc', version: '>=72', include_type: 'system')
index_lib = static_library('coterie_index',
  'conditions.cc', 'coverage.cc', 'entry_format.cc', 'field_lists.cc', 'field_types.cc', 'field_values.cc',
  'index_steps.cc', 'indexes.cc', 'json_fields.cc', 'kept_index.cc', 'query.cc', 'register_entries.cc',
  'register_versions.cc', 'suspects.cc', 'term_reader.cc', 'terms.cc',
  cpp_args: fuzz_args, include_directories: root, implicit_include_directories: false, override_options: one_unit,
  dependencies: [base, wire, ring, storage, icu, sodium])
indexes = declare_dependency(link_with: index_lib, include_directories: root, dependencies: [base, wire, ring, storage])
