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

# Only the formats are fully optimized. They handle each byte and each name.
s3_formats_lib = static_library('coterie_s3_formats',
  'formats/body.cc', 'formats/checksums.cc', 'formats/chunks.cc', 'formats/fault.cc',
  'formats/http.cc', 'formats/signature.cc', 'formats/text.cc', 'formats/xml.cc',
  cpp_args: fuzz_args, link_with: llhttp_lib,
  include_directories: [root, llhttp_headers], implicit_include_directories: false,
  dependencies: [base, openssl, llhttp, dependency('expat', include_type: 'system'),
                 dependency('libisal', include_type: 'system')])

s3_store_lib = static_library('coterie_s3_store',
  'index/buckets.cc', 'index/function.cc', 'index/index.cc', 'index/lifecycle.cc',
  'index/multiparts.cc', 'index/objects.cc', 'index/restore.cc', 'index/uploads.cc',
  'store/bucket_client.cc', 'store/collector.cc', 'store/download.cc', 'store/erasure.cc',
  'store/sweep.cc', 'store/upload.cc',
  cpp_args: fuzz_args, link_with: s3_formats_lib, override_options: unhurried,
  include_directories: root, implicit_include_directories: false, dependencies: [node, registers])
s3_store = declare_dependency(link_with: [s3_store_lib, s3_formats_lib], include_directories: root,
  dependencies: [node, registers])

s3_lib = static_library('coterie_s3',
  's3_port.cc', 'formats/form.cc',
  'documents/arguments.cc', 'documents/attributes.cc', 'documents/cors.cc',
  'documents/lifecycle_rules.cc',
  'handlers/bucket_handlers.cc', 'handlers/change_handlers.cc', 'handlers/listing_handlers.cc',
  'handlers/read_handlers.cc', 'handlers/upload_handlers.cc',
  'server/caller.cc', 'server/connection.cc', 'server/exchange.cc', 'server/health_checks.cc', 'server/operations.cc',
  'server/pump.cc', 'server/server.cc', 'server/store_opener.cc', 'server/target.cc',
  cpp_args: fuzz_args, override_options: unhurried,
  include_directories: root, implicit_include_directories: false,
  dependencies: [s3_store, accounts, nlohmann_json])
s3 = declare_dependency(link_with: s3_lib, dependencies: [s3_store, accounts])
