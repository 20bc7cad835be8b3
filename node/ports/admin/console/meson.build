charts = get_option('charts')
wish = charts.enabled() ? 'enabled' : 'disabled'
uplot = custom_target('uPlot',
  input: ['package.json', 'package-lock.json'],
  output: ['uPlot.js', 'uPlot.css', 'uPlot-LICENSE'],
  command: [find_program('fetch_uplot'), charts.auto() ? 'auto' : wish, '@OUTDIR@'],
  install: not charts.disabled(),
  install_dir: [false, false, get_option('datadir') / 'doc/coterie'])

console_files = custom_target('console files',
  input: ['index.html', 'console.css', 'icon.svg', 'api.js', 'autopilot.js', 'charts.js',
          'chosen_files.js', 'dialogs.js', 'dom.js', 'file_actions.js', 'file_dialog.js',
          'folders.js', 'jobs.js', 's3.js', 's3_changes.js', 's3_listings.js',
          'explain.js', 'feeds.js', 'files.js', 'format.js', 'history.js', 'main.js', 'nodes.js',
          'requests.js', 'result_lines.js', 'results.js', 'ring.js', 'sites.js', 'verdict.js',
          'record.js', 'record_parts.js', 'record_types.js', 'records.js', 'values.js',
          'sizes.js', 'work.js', uplot],
  output: 'console_files.cc',
  command: [find_program('embed'), '@OUTPUT@', '@INPUT@'])

# This is a library of its own, so that a change of the page compiles only one small file.
console_lib = static_library('coterie_console', console_files,
  cpp_args: '-Wno-overlength-strings', override_options: 'unity=off',
  include_directories: root, implicit_include_directories: false)
