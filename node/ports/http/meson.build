llhttp = dependency('libllhttp', include_type: 'system', method: 'pkg-config',
  required: not import('fs').exists('/usr/share/llhttp/llhttp.c'))
llhttp_headers = []
llhttp_lib = []
if not llhttp.found()
  # Debian 12 has llhttp only as C source, in the package node-llhttp.
  add_languages('c', native: false)
  llhttp_headers = include_directories('/usr/share/include/llhttp', is_system: true)
  llhttp_lib = static_library('llhttp',
    '/usr/share/llhttp/api.c', '/usr/share/llhttp/http.c', '/usr/share/llhttp/llhttp.c',
    c_args: ['-w', '-fno-sanitize=all'], include_directories: llhttp_headers, implicit_include_directories: false,
    override_options: ['unity=off', 'werror=false'])
endif

http_lib = static_library('coterie_http', 'connection.cc', 'message.cc', 'server.cc', 'text.cc',
  cpp_args: fuzz_args, link_with: llhttp_lib,
  include_directories: [root, llhttp_headers], implicit_include_directories: false,
  dependencies: [base, llhttp])
