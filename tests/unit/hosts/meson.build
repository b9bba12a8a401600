test('hosts_planner', find_program('planner_test.py'), timeout: 120)
test('hosts_agent', find_program('agent_test.py'), timeout: 120)
