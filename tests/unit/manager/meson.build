unit_manager = executable('unit-manager', files('test_chains.c', 'test_electorates.c', 'test_founding.c', 'test_map_machine.c', 'test_notes.c', 'test_oracle.c', 'test_restores.c', 'test_seats.c', 'test_shape.c',
                                                'shape_stand.c', 'test_access.c', 'test_lifecycle.c', 'test_own_group.c',
                                                'test_order_text.c', 'test_rebuild.c', 'test_starter.c'),
                          dependencies: [support_dep, manager_dep, check_dep])
test('unit-manager', unit_manager, timeout: 60)
