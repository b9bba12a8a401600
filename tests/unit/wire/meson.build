unit_wire = executable('unit-wire', files(
  'test_address.c', 'test_batch.c', 'test_deal.c', 'test_dial.c', 'test_figures.c', 'test_flags.c', 'test_golden.c',
  'test_hostile.c', 'test_journal.c', 'test_kv.c', 'test_map.c', 'test_message.c', 'test_pack.c', 'test_record.c',
  'test_say.c', 'test_slots.c', 'test_text.c', 'test_zmtp.c',
), dependencies: [support_dep, check_dep],
  c_args: '-O1', # test_hostile.c repeats millions of times
  link_args: '-Wl,--wrap=wire_calloc') # test_hostile.c watches what decoders allocate
test('unit-wire', unit_wire, timeout: 300, priority: 1)

test('effect_table', find_program('effect_test.py'))

# It has its own clock and name server.
test('unit-names', executable('unit-names', 'test_names.c', dependencies: [support_dep, check_dep],
                              link_args: '-Wl,--wrap=getaddrinfo,--wrap=clock_gettime'))
