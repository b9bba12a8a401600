wire_sources = files( # by name, as the fuzzer compiles them once more with instruments of its own
  'address.c', 'batch.c', 'buf.c', 'chain.c', 'check.c', 'connection.c', 'deal.c', 'dial.c', 'electorate.c', 'entry.c', 'error.c', 'figures.c', 'fill.c', 'flags.c', 'hash.c',
  'histogram.c', 'journal.c', 'json.c', 'kv.c', 'layout.c', 'map.c', 'message.c', 'move.c', 'names.c', 'pack.c', 'record.c', 'say.c', 'seat.c', 'stream.c', 'text.c', 'version.c', 'watch.c', 'words.c', 'zmtp.c',
  'shape.c', 'codec.c', 'curve.c', 'key_files.c', 'keys.c', 'port.c', 'rights.c', 'slots.c', 'zmtp_keys.c',
)
# Made anew when a source changes or git's HEAD moves. Only version.c reads it.
wire_sources += custom_target('version', command: [find_program('../tools/version'), '@OUTPUT@', '@DEPFILE@'],
                              output: 'version_text.h', depfile: 'version_text.d')
wire_lib = static_library('wire', wire_sources,
  include_directories: root_inc, dependencies: [msgpack_dep, sodium_dep, xxhash_dep],
  implicit_include_directories: false) # else <limits.h> would be our own
wire_dep = declare_dependency(link_with: wire_lib, include_directories: root_inc)
