base_lib = static_library('coterie_base',
  'address.cc', 'codec.cc', 'error.cc', 'check.cc', 'histogram.cc', 'hlc.cc', 'host.cc', 'ids.cc', 'random.cc',
  'sealed_file.cc', 'session/floors.cc', 'session/memory.cc', 'spare_buffers.cc',
  'text/base64.cc', 'text/byte_sizes.cc', 'text/rates.cc', 'text/text.cc',
  cpp_args: fuzz_args, include_directories: root, implicit_include_directories: false, override_options: one_unit,
  dependencies: [xxhash])
base = declare_dependency(link_with: base_lib, include_directories: root)
subdir('wire')
subdir('env')
