# Pure: the pairs, the rules, and the reading of the engine's lines.
engine_lib = static_library('engine', files('child/output.c',
  'rules/amends.c', 'rules/calls.c', 'rules/outbox.c', 'rules/pairs.c', 'rules/recall.c', 'rules/role.c',
  'rules/role_load.c', 'rules/role_relief.c', 'rules/role_round.c', 'rules/role_snapshot.c', 'rules/scanner.c',
  'rules/role_state.c', 'rules/tally.c', 'rules/vacancy.c',
), include_directories: root_inc, dependencies: wire_dep)
engine_dep = declare_dependency(link_with: engine_lib, dependencies: wire_dep)

# What carries them out, as a part of madkv-redis.
engine_sources = files(
  'child/child.c', 'child/child_files.c', 'child/child_trial.c', 'child/folder.c', 'child/info.c', 'child/keeper.c',
  'child/child_import.c', 'child/child_memory.c', 'child/program.c',
  'links/front.c', 'links/link.c', 'links/password.c', 'links/relay.c', 'links/relay_connections.c', 'links/uplink.c',
  'transfer/export.c', 'transfer/import.c', 'transfer/source.c', 'transfer/transfer.c',
  'engine.c', 'settings.c',
)
