env_lib = static_library('coterie_env',
  'posix/descriptors.cc', 'posix/file_descriptor.cc', 'frame_reader.cc', 'hello.cc', 'uv/look_up.cc', 'names.cc', 'posix/posix_file.cc', 'posix/system.cc', 'uv/uv_address.cc', 'uv/uv_connection.cc',
  'uv/uv_byte_streams.cc', 'uv/uv_datagrams.cc', 'uv/uv_listener.cc', 'uv/uv_loop.cc', 'uv/uv_resolver.cc', 'uv/uv_stream.cc',
  'uv/uv_transport.cc', 'uv/uv_waker.cc', 'uv/uv_worker.cc',
  'tls/blocking_socket.cc', 'posix/secret_file.cc', 'tls/tls.cc', 'tls/tls_checks.cc', 'tls/tls_context.cc', 'tls/tls_session.cc',
  cpp_args: fuzz_args, include_directories: root, implicit_include_directories: false, override_options: one_unit,
  dependencies: [base, wire, libuv, openssl, threads])
env = declare_dependency(link_with: env_lib, include_directories: root,
                         dependencies: [base, wire, libuv, openssl, threads])
