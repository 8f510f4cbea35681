# tools/site runs MkDocs with this file. site_hooks.py takes the navigation from docs/index.md.
site_name: Headrace
docs_dir: ../../../docs
site_dir: ../../../build/site
use_directory_urls: false
strict: true
validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn
hooks: [site_hooks.py]
plugins:
  - search:
      separator: '[\s\-.,:()=]+'
markdown_extensions:
  - toc:
      permalink: true
extra_css: [assets/site.css]
theme:
  name: material
  font: false # The theme would load its fonts from another host.
  features: [content.code.copy, navigation.footer, navigation.indexes, navigation.prune]
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      toggle: {icon: material/weather-night, name: Switch to dark colours}
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      toggle: {icon: material/weather-sunny, name: Switch to light colours}
