# Pure: the pairs and the rules.
engine_lib = static_library('engine', files(
  'rules/calls.c', 'rules/outbox.c', 'rules/pairs.c', 'rules/recall.c', 'rules/role.c', 'rules/role_load.c',
  'rules/role_round.c', 'rules/role_snapshot.c',
), include_directories: root_inc, dependencies: wire_dep)
engine_dep = declare_dependency(link_with: engine_lib, dependencies: wire_dep)

# What carries them out, as a part of madkv-redis.
engine_sources = files(
  'child/child.c', 'child/child_files.c', 'child/folder.c', 'child/keeper.c', 'child/program.c',
  'links/front.c', 'links/link.c', 'links/password.c', 'links/relay.c', 'links/relay_connections.c', 'links/uplink.c',
  'engine.c', 'settings.c',
)
