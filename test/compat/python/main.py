"""Arguments: HOST PORT STORAGE-GROUP, then files of statements."""

import sys

from iotdb.Session import Session
from iotdb.utils.IoTDBConstants import Compressor, TSDataType, TSEncoding
from iotdb.utils.Tablet import Tablet

import later_types
import statements
import tables
import templates
from account import PASSWORD, USER
from inserts import Inserts
from steps import Steps

MILLION = 1_000_000
BATCH = 10_000


def main(host, port, group, files):
    steps = Steps()
    session = Session(host, port, USER, PASSWORD)
    session.open(False)
    steps.passes("set the storage group", session.set_storage_group, group)
    for file in files:
        statements.check_file(file, group, steps, lambda sql: tables.run(session, sql))
    Inserts(session, group, steps).run()
    later_types.check(session, group, steps)
    templates.check(session, group, steps)
    deletes(session, group, steps)
    errors(session, group, steps, host, port)
    zones(session, group, steps)
    steps.passes("write a million rows", write_million, session, group)
    steps.same("read a million rows", "1000000 rows, sum 499999500000", lambda: read_million(session, group))
    steps.passes("delete the storage group", session.delete_storage_group, group)
    steps.passes("close", session.close)
    steps.exit()


def deletes(session, group, steps):
    device = f"{group}.rows"
    steps.passes("delete points", session.delete_data, [f"{device}.i"], 2)
    steps.same(
        "points are deleted",
        "2 | null | 1.5\n3 | 2147483647 | 0.0",
        lambda: tables.rows(session, f"SELECT i, f FROM {device}"),
    )
    steps.passes("delete a series", session.delete_time_series, [f"{device}.i"])
    steps.same("a series is deleted", False, lambda: session.check_time_series_exists(f"{device}.i"))


def errors(session, group, steps, host, port):
    """Checks that errors name the mistake, and that the session stays usable."""
    made = f"{group}.made"
    kind = (TSDataType.INT32, TSEncoding.RLE, Compressor.SNAPPY)
    steps.fails("wrong password", "auth", query_with_password, host, port, "wrong")
    steps.fails("bad SQL", "line 1:", session.execute_query_statement, "SELECT FROM WHERE")
    steps.fails("create a series twice", "exist", session.create_time_series, f"{made}.one", *kind)
    steps.fails("text for a number", "one", session.insert_record, made, 3, ["one"], [TSDataType.TEXT], ["word"])
    steps.same("the session goes on", "12", lambda: tables.rows(session, f"SELECT last_value(one) FROM {made}"))


def query_with_password(host, port, password):
    """Client 0.13 ignores the response to the login, and fails only at its first statement."""
    session = Session(host, port, USER, password)
    session.open(False)
    session.execute_query_statement("SHOW TIMESERIES")


def zones(session, group, steps):
    """Dates without an offset are in the time zone of the session."""
    sql = f"INSERT INTO {group}.zones(time, s) VALUES (2020-01-01 08:00:00, 1)"
    read = f"SELECT s FROM {group}.zones WHERE time = 2020-01-01T08:00:00"
    steps.passes("set a time zone", session.set_time_zone, "+08:00")
    steps.same("get the time zone", "+08:00", session.get_time_zone)
    steps.passes("insert at a date", session.execute_non_query_statement, sql)
    steps.same("a date in the time zone", "1577836800000 | 1.0", lambda: tables.rows(session, read))


def write_million(session, group):
    for first in range(0, MILLION, BATCH):
        times = list(range(first, first + BATCH))
        session.insert_tablet(Tablet(f"{group}.many", ["n"], [TSDataType.INT64], [[n] for n in times], times))


def read_million(session, group):
    count = total = 0
    with session.execute_query_statement(f"SELECT n FROM {group}.many") as data:
        while data.has_next():
            total += data.next().get_fields()[0].get_long_value()
            count += 1
    return f"{count} rows, sum {total}"


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]), sys.argv[3], sys.argv[4:])
