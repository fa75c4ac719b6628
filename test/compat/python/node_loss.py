"""A node dies while a client writes. Arguments: STORAGE-GROUP, process of the first node, HOST:PORT of each node."""

import os
import signal
import sys
import time

from iotdb.Session import Session
from iotdb.utils.IoTDBConstants import TSDataType

import tables
from account import PASSWORD, USER
from steps import Steps

ROWS = 300
KILL_AT = 100
PATIENCE_S = 60


def main(group, pid, nodes):
    steps = Steps()
    session = Session.init_from_node_urls(nodes, USER, PASSWORD)
    session.open(False)
    steps.passes("set the storage group", session.set_storage_group, group)
    steps.passes("writes go on when a node dies", write, session, f"{group}.d", pid)
    other = Session.init_from_node_urls(nodes[1:], USER, PASSWORD)
    other.open(False)
    sql = f"SELECT count(n), sum(n) FROM {group}.d"
    steps.same("another node has all rows", "300 | 44850.0", lambda: tables.rows(other, sql))
    steps.passes("delete the storage group", other.delete_storage_group, group)
    steps.exit()


def write(session, device, pid):
    for number in range(ROWS):
        if number == KILL_AT:
            os.kill(pid, signal.SIGKILL)
        insert(session, device, number)


def insert(session, device, number):
    """Retries for a while, as an application would. Writing a row twice is harmless."""
    end = time.monotonic() + PATIENCE_S
    while True:
        try:
            session.insert_record(device, number, ["n"], [TSDataType.INT64], [number])
            return
        except Exception:
            if time.monotonic() > end:
                raise
            time.sleep(0.2)


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]), sys.argv[3:])
