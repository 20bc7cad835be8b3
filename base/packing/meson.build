zstd = dependency('libzstd', include_type: 'system')
lz4 = dependency('liblz4', include_type: 'system')
packing = declare_dependency(dependencies: base, link_with: static_library('coterie_packing',
  'compression.cc', 'key_file.cc',
  cpp_args: fuzz_args, include_directories: root, implicit_include_directories: false,
  dependencies: [base, zstd, lz4]))
