/* How often each event of the simulator happened, over many lives. One that never did is a failure:
 * seeds must not pass because nothing went wrong. */
#ifndef MADKV_TESTS_SIM_HAPPENINGS_H
#define MADKV_TESTS_SIM_HAPPENINGS_H

#include <stdint.h>

struct sim_happenings {
#define SIM_HAPPENINGS(X)                                                                          \
    X(shipped_lives)                                                                               \
    /* processes */                                                                                \
    X(crashes)                                                                                     \
    X(restarts)                                                                                    \
    X(crashes_in_commit)                                                                           \
    X(crashes_amid_effects)                                                                        \
    X(fetchers_crashed)                                                                            \
    X(leaders_crashed)                                                                             \
    X(groups_crashed)                                                                              \
    X(old_programs)                                                                                \
    X(old_programs_refused)                                                                        \
    X(upgrades)                                                                                    \
    X(starts_with_one_lease)                                                                       \
    X(founding_uses)                                                                               \
    X(endings)                                                                                     \
    X(endings_in_order)                                                                            \
    X(leaders_ended)                                                                               \
    X(orders)                                                                                      \
    X(orders_done)                                                                                 \
    X(deaths_lives)                                                                                \
    X(dead_leaders_replaced)                                                                       \
    X(cut_off_amid_hand_overs)                                                                     \
    X(paused_amid_hand_overs)                                                                      \
    X(late_starts)                                                                                 \
    X(rests)                                                                                       \
    X(pauses)                                                                                      \
    X(slow_replicas)                                                                               \
    X(backups)                                                                                     \
    X(backups_void)                                                                                \
    X(backups_left)                                                                                \
    /* disks */                                                                                    \
    X(long_saves)                                                                                  \
    X(stalled_commits)                                                                             \
    X(stalled_leaders_replaced)                                                                    \
    X(low_disks)                                                                                   \
    X(bursts)                                                                                      \
    X(lasting_cuts)                                                                                \
    X(slow_groups)                                                                                 \
    X(slow_ones_in_the_way)                                                                        \
    X(stall_lives)                                                                                 \
    X(lives_ended_while_full)                                                                      \
    X(slow_disk_lives)                                                                             \
    X(slow_link_lives)                                                                             \
    X(unsynced_writes_lost)                                                                        \
    X(sync_errors)                                                                                 \
    X(sync_errors_durable)                                                                         \
    X(full_disks)                                                                                  \
    X(commits_full)                                                                                \
    X(dropped_while_full)                                                                          \
    X(restarts_put_off)                                                                            \
    X(slow_disks)                                                                                  \
    X(damaged_records)                                                                             \
    X(wiped_disks)                                                                                 \
    X(damaged_bases)                                                                               \
    X(hidden_pairs)                                                                                \
    X(bases_lost)                                                                                  \
    X(bases_discarded)                                                                             \
    X(old_files_removed)                                                                           \
    X(bases_lost_by_leaders)                                                                       \
    X(bases_repaired)                                                                              \
    X(managers_held_back)                                                                          \
    X(clones_refused)                                                                              \
    X(wiped_leaders)                                                                               \
    X(old_disks_back)                                                                              \
    X(disks_put_back)                                                                              \
    X(groups_put_back)                                                                             \
    X(disks_resumed)                                                                               \
    X(states_overruled)                                                                            \
    X(disks_cloned)                                                                                \
    X(states_diverged)                                                                             \
    X(large_conflicts)                                                                             \
    X(wiped_half_reborn)                                                                           \
    X(damaged_states)                                                                              \
    X(crashed_half_reborn)                                                                         \
    X(stops_for_managers) /* known stops (sim_stops.c): all managers are lost, ... */              \
    X(stops_for_disks)    /* ... too many disks are lost or damaged, ... */                        \
    X(stops_for_transfer) /* ... a needed replica catches up, ... */                               \
    X(stops_for_removal)  /* ... a write's partition was removed, ... */                           \
    X(stops_for_sessions) /* ... one client needs more sessions than a group keeps, ... */         \
    X(stops_for_haste)    /* ... hasty clients keep a pause from ending, ... */                    \
    X(stops_for_upgrade)  /* ... a replica's version is unknown */                                 \
    X(lost_disks_found)   /* groups that went on when their lost disks were put back */            \
    X(salvages)           /* lives that only a salvage could continue */                           \
    X(doomed_groups)                                                                               \
    /* sorted files */                                                                             \
    X(merge_steps)                                                                                 \
    X(snapshots_staged_in_files)                                                                   \
    X(power_cuts_amid_writes)                                                                      \
    X(power_cuts_amid_merges)                                                                      \
    X(writes_from_reserve)                                                                         \
    X(file_writes_refused)                                                                         \
    X(disks_without_inodes)                                                                        \
    X(full_states_reported)                                                                        \
    X(bits_flipped_in_files)                                                                       \
    /* clocks */                                                                                   \
    X(drifting_clocks)                                                                             \
    X(clock_jumps)                                                                                 \
    /* network */                                                                                  \
    X(partitions)                                                                                  \
    X(one_way_cuts)                                                                                \
    X(isolations)                                                                                  \
    X(ring_cuts)                                                                                   \
    X(client_cuts)                                                                                 \
    X(clogs)                                                                                       \
    X(heals)                                                                                       \
    X(messages)                                                                                    \
    X(messages_lost)                                                                               \
    X(messages_doubled)                                                                            \
    X(messages_replayed)                                                                           \
    X(messages_straggled)                                                                          \
    X(messages_buffered)                                                                           \
    X(messages_clogged)                                                                            \
    X(corruptions_refused)                                                                         \
    X(corruptions_left_to_tcp)                                                                     \
    X(forgeries)                                                                                   \
    X(inproc_lost)                                                                                 \
    /* clients */                                                                                  \
    X(overloads)                                                                                   \
    X(long_lives)                                                                                  \
    X(large_values)                                                                                \
    X(bare_values)                                                                                 \
    X(swap_chains)                                                                                 \
    X(guarded_held)                                                                                \
    X(guarded_refused)                                                                             \
    X(looks)                                                                                       \
    X(counts)                                                                                      \
    X(leases)                                                                                      \
    X(renewals)                                                                                    \
    X(leases_refused)                                                                              \
    X(peeks_found)                                                                                 \
    X(peeks_missed)                                                                                \
    X(calm_lives)                                                                                  \
    X(transfers)                                                                                   \
    X(functions_ended)                                                                             \
    X(functions_rerun)                                                                             \
    X(view_reads)                                                                                  \
    X(views_uncertain)                                                                             \
    X(views_outdated)                                                                              \
    X(views_renewed)                                                                               \
    X(views_lost)                                                                                  \
    X(turns_answered)                                                                              \
    X(reads_locked)                                                                                \
    X(ranges_held)                                                                                 \
    X(ranges_changed)                                                                              \
    X(random_transactions)                                                                         \
    X(audits)                                                                                      \
    X(transfers_apart)                                                                             \
    X(audits_apart)                                                                                \
    X(deals_withdrawn)                                                                             \
    X(deals_reserved)                                                                              \
    X(deals_settled)                                                                               \
    X(client_crashes)                                                                              \
    X(client_leaves)                                                                               \
    X(calls)                                                                                       \
    X(calls_amid_faults)                                                                           \
    X(calls_unknown)                                                                               \
    X(calls_failed)                                                                                \
    X(calls_cancelled)                                                                             \
    X(writes_settled)                                                                              \
    X(calls_abandoned)                                                                             \
    X(client_retries)                                                                              \
    X(client_redirects)                                                                            \
    X(client_timeouts)                                                                             \
    X(client_lost)                                                                                 \
    X(client_unsent)                                                                               \
    X(client_busy)                                                                                 \
    X(client_full)                                                                                 \
    X(client_in_doubt)                                                                             \
    X(client_sessions)                                                                             \
    X(client_sessions_gone)                                                                        \
    X(client_late_answers)                                                                         \
    /* Raft */                                                                                     \
    X(quepaxa_lives)                                                                               \
    X(hasty_lives)                                                                                 \
    X(leaders_hunted)                                                                              \
    X(client_hedges)                                                                               \
    X(raft_lives)                                                                                  \
    X(short_reign_lives)                                                                           \
    X(raft_commits_of_old_terms)                                                                   \
    /* chains */                                                                                   \
    X(chain_lives)                                                                                 \
    X(chains_whole_again)                                                                          \
    X(oracle_terms)                                                                                \
    X(oracle_pulses)                                                                               \
    X(oracle_formed)                                                                               \
    X(oracle_cut)                                                                                  \
    X(oracle_left)                                                                                 \
    X(oracle_ended)                                                                                \
    X(oracle_avoided)                                                                              \
    X(oracle_joined)                                                                               \
    X(oracle_whole)                                                                                \
    X(oracle_kept)                                                                                 \
    X(oracle_all_silent)                                                                           \
    X(reads_by_lease)                                                                              \
    X(candidates_refused_for_a_lease)                                                              \
    X(reads_by_followers)                                                                          \
    X(reads_by_head)                                                                               \
    X(reads_by_middle)                                                                             \
    X(reads_by_tail)                                                                               \
    X(manager_cuts)                                                                                \
    X(chain_disks_wiped)                                                                           \
    X(chain_members_wiped)                                                                         \
    X(chain_joiners_wiped)                                                                         \
    X(chain_slots_cut)                                                                             \
    X(chain_snapshots)                                                                             \
    X(chain_records_damaged)                                                                       \
    X(chain_bases_lost)                                                                            \
    X(chains_lost)                                                                                 \
    X(old_heads)                                                                                   \
    X(old_middles)                                                                                 \
    X(old_tails)                                                                                   \
    X(old_outsiders)                                                                               \
    /* other numbers of partitions */                                                              \
    X(moves)                                                                                       \
    X(partitions_retired)                                                                          \
    X(partitions_returned)                                                                         \
    X(orders_taken_back)                                                                           \
    X(moves_broken_off)                                                                            \
    X(wishes_amid_moves)                                                                           \
    X(move_renewals)                                                                               \
    X(move_rounds)                                                                                 \
    X(calls_amid_holds)                                                                            \
    X(pairs_moved)                                                                                 \
    X(lives_moved)                                                                                 \
    X(struck_amid_offer)                                                                           \
    X(struck_amid_copy)                                                                            \
    X(struck_after_give)                                                                           \
    X(struck_after_own)                                                                            \
    /* other numbers of replicas */                                                                \
    X(groups_changed)                                                                              \
    X(chains_changed)                                                                              \
    X(joint_elections)                                                                             \
    X(leaders_without_votes)                                                                       \
    X(wishes_amid_changes)                                                                         \
    X(changes_struck)                                                                              \
    X(managers_changed)                                                                            \
    X(managers_rebuilt)                                                                            \
    X(chains_rebuilt)                                                                              \
    X(seats_switched_off)                                                                          \
    X(seats_let_in_again)                                                                          \
    /* starts and addresses */                                                                     \
    X(keys_removed)                                                                                \
    X(guests)                                                                                      \
    X(starts_refused)                                                                              \
    X(starts_without_managers)                                                                     \
    X(servers_started_over)                                                                        \
    X(losses_accepted)                                                                             \
    X(calls_to_strangers)                                                                          \
    X(calls_to_neighbour)                                                                          \
    X(all_machines_replaced)                                                                       \
    X(stray_messages)                                                                              \
    /* watchers */                                                                                 \
    X(mirror_pairs)                                                                                \
    X(mirror_changes)                                                                              \
    X(mirror_commands)                                                                             \
    X(mirror_expiries)                                                                             \
    X(mirror_currents)                                                                             \
    X(mirror_resets)                                                                               \
    X(mirror_returns)                                                                              \
    X(mirror_reads)                                                                                \
    /* time */                                                                                     \
    X(far_lives)                                                                                   \
    X(moved_lives)                                                                                 \
    X(lying_lives)                                                                                 \
    X(lies)                                                                                        \
    X(simulated_ms)
#define X(name) uint64_t name;
    SIM_HAPPENINGS(X)
#undef X
};

#endif
