env_lib = static_library('coterie_env',
  'frame_reader.cc', 'hello.cc', 'names.cc',
  'posix/descriptors.cc', 'posix/file_descriptor.cc', 'posix/posix_file.cc', 'posix/secret_file.cc',
  'posix/line_file.cc', 'posix/local_proof.cc', 'posix/memory_secret.cc', 'posix/network_cut.cc',
  'posix/open_sockets.cc', 'posix/paths.cc', 'posix/system.cc',
  'tls/blocking_socket.cc', 'tls/tls.cc', 'tls/tls_checks.cc', 'tls/tls_context.cc',
  'tls/pem_content.cc', 'tls/public_certificate.cc', 'tls/tls_session.cc',
  'uv/look_up.cc', 'uv/uv_address.cc', 'uv/uv_byte_streams.cc', 'uv/uv_connection.cc',
  'uv/uv_datagrams.cc', 'uv/uv_listener.cc', 'uv/uv_loop.cc', 'uv/uv_resolver.cc',
  'uv/uv_stream.cc', 'uv/uv_transport.cc', 'uv/uv_waker.cc', 'uv/uv_worker.cc',
  cpp_args: fuzz_args, include_directories: root, implicit_include_directories: false, override_options: one_unit,
  dependencies: [base, wire, libuv, openssl, threads])
env = declare_dependency(link_with: env_lib, include_directories: root,
                         dependencies: [base, wire, libuv, openssl, threads])
