"""Orders to nodes that were started with --allow_admin, as madkv-monitor gives them."""

from lab import zmtp
from lab.checks import figure, wait_until

MOVE_LEADER, CHECKPOINT = 1, 2   # what an ADMIN asks for
NOBODY = 255


def order(cluster, name, action, replica=NOBODY):
    """Gives a manager or a server an order."""
    group = zmtp.MANAGERS if name[0] == "m" else int(name[1:].partition(".")[0])
    with zmtp.dealer(cluster.topology.address(name)) as connection:
        connection.sendall(zmtp.message(zmtp.head("ADMIN", {"action": action, "replica": replica}, group=group)))
        connection.recv(1)


def order_checkpoint(cluster, name):
    """Has a node make a checkpoint, and waits until it has one of all that it has applied by now."""
    applied = figure(cluster, name, "applier.applied_slot")

    def is_saved():
        if figure(cluster, name, "applier.saved_slot") >= applied:
            return True
        order(cluster, name, CHECKPOINT)  # again: it may have been at an older one
        return False
    wait_until(f"{name} has a checkpoint", is_saved)
