keys_talk_sources = files('talk.c') # the fuzzer has them, too
unit_keys = executable('unit-keys', keys_talk_sources, manager_claim_source, files(
  'test_claims.c', 'test_denied.c', 'test_handshake.c', 'test_ports.c', 'test_prefix.c', 'test_rights.c',
  'test_secret_box.c', '../smr/stand.c', '../client/world.c',
), dependencies: [actors_dep, client_dep, server_dep, support_dep, check_dep])
test('unit-keys', unit_keys, timeout: 300, suite: 'threads')
