env_lib = static_library('coterie_env',
  'descriptors.cc', 'file_descriptor.cc', 'frame_reader.cc', 'hello.cc', 'look_up.cc', 'names.cc', 'posix_file.cc', 'system.cc', 'uv_address.cc', 'uv_connection.cc',
  'uv_byte_streams.cc', 'uv_datagrams.cc', 'uv_listener.cc', 'uv_loop.cc', 'uv_resolver.cc', 'uv_stream.cc',
  'uv_transport.cc', 'uv_waker.cc', 'uv_worker.cc',
  'blocking_socket.cc', 'secret_file.cc', 'tls.cc', 'tls_checks.cc', 'tls_context.cc', 'tls_session.cc',
  cpp_args: fuzz_args, include_directories: root, implicit_include_directories: false, override_options: one_unit,
  dependencies: [base, wire, libuv, openssl, threads])
env = declare_dependency(link_with: env_lib, include_directories: root,
                         dependencies: [base, wire, libuv, openssl, threads])
