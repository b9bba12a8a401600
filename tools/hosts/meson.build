# What tools/hosts/hosts.py and the recipes ask about addresses.
madkv_addresses_exe = executable('madkv-addresses', 'addresses.c', include_directories: root_inc,
  dependencies: wire_dep, install: true, install_dir: 'libexec/madkv')
