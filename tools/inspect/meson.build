# madkv-inspect looks at a directory with the records of wire/ and the image of smr/, not through the
# store, which would write.
inspect_lib = static_library('inspect', files(
  'files.c', 'guard.c', 'json.c', 'log.c', 'look.c', 'state.c', 'tables.c', 'text.c',
), include_directories: root_inc, dependencies: [actors_dep, server_dep, client_line_dep, lmdb_dep])
inspect_dep = declare_dependency(link_with: inspect_lib, include_directories: root_inc,
                                 dependencies: [actors_dep, server_dep, client_line_dep, lmdb_dep])

madkv_inspect_exe = executable('madkv-inspect', 'main.c', dependencies: inspect_dep, install: true)
