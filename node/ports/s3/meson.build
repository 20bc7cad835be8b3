# Only the formats are fully optimized. They handle each byte and each name.
s3_formats_lib = static_library('coterie_s3_formats',
  'formats/body.cc', 'formats/checksums.cc', 'formats/fault.cc',
  'formats/http.cc', 'formats/signature.cc', 'formats/xml.cc',
  cpp_args: fuzz_args, link_with: http_lib,
  include_directories: root, implicit_include_directories: false,
  dependencies: [base, openssl, dependency('expat', include_type: 'system'),
                 dependency('libisal', include_type: 'system')])

s3_store_lib = static_library('coterie_s3_store',
  'index/buckets.cc', 'index/function.cc', 'index/index.cc', 'index/lifecycle.cc',
  'index/lifecycle_rules.cc',
  'index/listings.cc', 'index/locks.cc', 'index/multiparts.cc', 'index/objects.cc',
  'index/restore.cc', 'index/settings.cc', 'index/uploads.cc', 'index/versions.cc',
  'rights/actions.cc', 'rights/decision.cc',
  'store/bucket_client.cc', 'store/collector.cc', 'store/download.cc', 'store/erasure.cc',
  'store/sweep.cc', 'store/upload.cc',
  cpp_args: fuzz_args, link_with: s3_formats_lib, override_options: unhurried,
  include_directories: root, implicit_include_directories: false, dependencies: [node, registers])
s3_store = declare_dependency(link_with: [s3_store_lib, s3_formats_lib], include_directories: root,
  dependencies: [node, registers])

s3_lib = static_library('coterie_s3',
  'native_writes.cc', 's3_port.cc', 'formats/form.cc', 'formats/json.cc',
  'documents/arguments.cc', 'documents/attributes.cc', 'documents/cors.cc',
  'documents/encryption.cc', 'documents/locks.cc', 'rights/policy.cc',
  'handlers/bucket_handlers.cc', 'handlers/change_handlers.cc', 'handlers/listing_handlers.cc',
  'handlers/lock_handlers.cc', 'handlers/rights_handlers.cc', 'handlers/read_handlers.cc', 'handlers/upload_handlers.cc',
  'server/caller.cc', 'server/connection.cc', 'server/exchange.cc', 'server/operations.cc',
  'server/pump.cc', 'server/store_opener.cc', 'server/target.cc',
  'server/members.cc', 'server/viewer.cc',
  cpp_args: fuzz_args, override_options: unhurried,
  include_directories: root, implicit_include_directories: false,
  dependencies: [s3_store, accounts, nlohmann_json])
s3 = declare_dependency(link_with: s3_lib, dependencies: [s3_store, accounts])
