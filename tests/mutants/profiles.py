"""The flags of the simulator by which fresh seeds look for a mutant, each under the name that mutants give as killer.

A profile narrows the lives to those in which a kind of mistake shows. tests/sim/sim_scenarios.c and sim_features.c have
the names.
"""

# Real settings, and weather that lets events come in any order.
BASE = ("small_limits,pings,own_vote,gather,company,late_commits,slowed_writes,elastic_managers,pipelines,hiccups,"
        "loss,duplication,stragglers,buffering")


def focus(features, protocol=None):
    """Each life has these features, and no others but the base."""
    flags = ["--scenario", "mixture", "--always", features, "--only", f"{features},{BASE}"]
    return flags + (["--protocol", protocol] if protocol else [])


CUTS = "isolate,split,one_way"
PROFILES = {
    "simulator": [],
    "chains": ["--protocol", "chain"],
    "raft": ["--protocol", "raft"],
    "quepaxa": ["--protocol", "quepaxa"],
    "figure 8": ["--protocol", "raft", "--fault", "figure_8"],
    "abandoned fetch": ["--fault", "abandoned_fetch"],
    "missed promises": ["--fault", "missed_promises"],
    "damaged open slot": ["--fault", "damaged_open_slot"],
    "damaged chosen slot": ["--fault", "damaged_chosen_slot"],
    "damaged state of a chain": ["--fault", "damaged_state"],
    **{f"disk goes back {when} an election of {protocol}": ["--fault", f"back_{when}_election", "--protocol", protocol]
       for when in ("after", "amid") for protocol in ("multipaxos", "raft")},
    "expiry": ["--scenario", "expiry"],
    "new machines": ["--scenario", "new_machines"],
    "neighbours": focus("neighbour,replace,crash,crash_leader"),
    "full disks": ["--scenario", "full_disks"],
    "slow machines": ["--scenario", "slow_machine", "--protocol", "multipaxos"],
    "bursts": ["--scenario", "burst"],
    "cut links": ["--scenario", "cut_link", "--protocol", "quepaxa"],
    "short reigns": ["--scenario", "short_reigns", "--protocol", "multipaxos"],
    "short reigns of quepaxa": ["--scenario", "short_reigns", "--protocol", "quepaxa"],
    "partitions": ["--scenario", "mixture", "--always", "partitions"],
    "partitions and replicas": ["--scenario", "mixture", "--always", "partitions,replicas"],
    "damaged states": ["--scenario", "mixture", "--always", "damage_base"],
    "wrong copies": ["--scenario", "mixture", "--always", "wrong_copies"],
    "copied disks": ["--scenario", "mixture", "--always", "copy_disk"],
    "deposed leaders": focus(f"{CUTS},late_step_down,other_lease,drift", "multipaxos"),
    "mixed leases": focus(f"{CUTS},late_step_down,own_leases,drift", "multipaxos"),
    "reads without leases": focus(f"{CUTS},late_step_down,other_reads,order", "multipaxos"),
    "lost disks of quepaxa": focus("crash,crash_leader,crash_reborn,wipes,isolate", "quepaxa"),
    "few sessions": focus("crash_leader,isolate,few_sessions"),
    "snapshots": focus("crash,isolate,wipes,forgery,damage_base,amid_fetch,quick_fetch,small_limits"),
    "power cuts of sorted files": focus("sorted_files,crash_amid,crash,crash_group,transactions"),
    "snapshots of sorted files": focus("sorted_files,crash,isolate,wipes,amid_fetch,quick_fetch,transactions"),
    "full disks of sorted files": focus("sorted_files,full_disk,crash,isolate,wipes,amid_fetch,transactions"),
    "damaged sorted files": focus("sorted_files,damage_base,transactions"),
    "old versions": focus("old_versions,transactions,crash,late_start", "multipaxos"),
    "backups": focus("back_up,transactions,crash_leader"),
    "cut chains": focus(f"{CUTS},cut_from_managers,end_anybody,pause_replica,crash_leader", "chain"),
    "old disks of chains": focus("copy_disk", "chain"),
    "long leases of chains": focus("isolate,cut_from_managers,crash_leader,other_lease,false_lines,drift", "chain"),
    "bare majority": focus("transactions,partitions,late_start,bare_majority", "multipaxos"),
    "snapshots of a majority": focus("late_start,crash,isolate,bare_majority", "multipaxos"),
    "one member": focus("replicas,bare_majority", "chain"),
    "watches": focus("watches,transactions,crash_leader,cut_client,isolate"),
    "transactions": focus("transactions,partitions,crash_leader,client_crash,few_transactions"),
    "hot keys": ["--scenario", "hot_keys", "--always", "transactions"],
    "ranges": focus("transactions,ranges,partitions"),
    "functions": ["--scenario", "snapshots", "--always", "transactions,ranges,functions,partitions",
                  "--only", f"transactions,ranges,functions,partitions,{BASE}"],
    "resizes": focus("replicas,amid_change,crash_leader,isolate"),
    "resizes of quepaxa": focus("replicas,amid_change,crash_leader,isolate", "quepaxa"),
    "resized managers": focus("managers,amid_change,crash,wipes,replace"),
    "careless operator": focus("partitions,transactions,forgotten,no_directory,stopped_early,left_running,"
                               "old_directories,wipes,crash"),
}
