"""The lab: all that the programs of tools/ and the cluster tests need to start, load, break and measure a cluster.

It imports nothing from tests/. A program in tools/ finds it by itself; any other puts tools/ on its path.

    A cluster
        cluster       real processes on this machine, their clients and STATUS.
        network       an address for each node, with links that can be cut or slowed
        disks         disks that fail, stall, and lose what was not synced
        slowness      processes that pause in a rhythm, and links with a delay
        partitioning  another number of partitions, as an operator orders it
        orders, zmtp  messages to a node, written by hand
    What must hold
        checks        `require`, waits, what STATUS says of a node, and a cluster that is judged when it ends
        load          clients that call at random, and their history for madkv-check
        guests        the examples as a load, each with its invariant
        http_client   a counter, a watch and a lock over madkv-http
        resident      an application that began before an operation, and must work after it
        follower      its `backup --follow`, which must restore the right pairs
    Faults
        scene         a cluster under load, in which each fault is proved and told
        plans         the named plans of tools/faults/chaos
        schedule      the random faults of tools/torment
        changes       its random resizes, replacements and restores
        upkeep        carries those out with madkv-admin
        neighbour     a second cluster, at the addresses that those have freed
    Figures
        measured      a cluster that counts flushes and processor time, and the machine's own limits
        shares        a fixed small share of a processor for each server
        revisions     the released commits, and the build of any git revision
        rounds        the one loop in which stores, settings or builds take turns under a load
        regress       two builds side by side
        profiling     perf's view of the servers
    Programs
        processes     other programs, run to their end or beside a block, and what /proc says of them
        story         a program's own parameters, output, and end on a signal or an error
"""
