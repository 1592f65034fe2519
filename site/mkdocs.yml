# The manual as a web site. "make site" builds it in bin/site. hooks.py adds the pages and the navigation.
site_name: elastic-etcd
site_description: Set up and operate etcd clusters on ordinary Linux hosts
site_url: !ENV SITE_URL # only the page for "not found" and the sitemap need it
docs_dir: static
site_dir: ../bin/site
use_directory_urls: false # so that the pages can also be opened as files
hooks: [hooks.py]

strict: true
validation:
  omitted_files: warn # a page that docs/README.md does not list
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn
not_in_nav: |
  *
  !/docs/**

# The site loads nothing from other hosts. So it has no web fonts, and no repo_url, for which the theme asks GitHub.
theme:
  name: material
  font: false
  logo: assets/logo.svg
  favicon: assets/logo.svg
  features: [navigation.sections, navigation.top, search.highlight, toc.follow]
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      primary: blue grey
      accent: blue
      toggle: {icon: material/weather-night, name: Switch to dark mode}
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      primary: blue grey
      accent: blue
      toggle: {icon: material/weather-sunny, name: Switch to light mode}
extra_css: [assets/site.css]

markdown_extensions:
  - toc: {permalink: true, toc_depth: 3}

plugins:
  - search:
      separator: '[\s=/]+' # not the hyphen, so that a flag or a reason code is one word
      fields: {tags: {boost: 1000}} # as much as a heading
      pipeline: [trimmer] # without the filter of stop words, which would drop the "no" of "no quorum"
