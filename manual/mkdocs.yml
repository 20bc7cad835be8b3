# Use manual/build. It adds the pages and the navigation to these settings.
site_name: The Coterie manual
strict: true
use_directory_urls: false  # without a server, a folder does not lead to its index.html
hooks: [hooks.py]
plugins:
  - search:
      separator: '\W+'  # splits Client::get and /v1/nodes, and keeps put_blind whole
extra_css: [assets/manual.css]
extra:
  generator: false
theme:
  name: material
  custom_dir: theme
  font: false  # the theme would load its fonts from another host
  logo: icon.svg
  favicon: icon.svg
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      toggle: {icon: material/weather-night, name: Switch to the dark theme}
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      toggle: {icon: material/weather-sunny, name: Switch to the light theme}
