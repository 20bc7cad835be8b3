# Writes the public headers to the build directory, as they are installed. The target names only client.h as its output,
# but makes all of them.
public_headers = custom_target('public headers', output: 'client.h', depfile: 'client.h.d', depends: wire_code,
  command: [public_headers_script, meson.project_source_root(), meson.project_build_root(), '@OUTDIR@', '@DEPFILE@'])
