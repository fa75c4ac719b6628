"""Runs statements as a client of one release, and compares the results with those of a real server.

Arguments: HOST PORT VERSION DIRECTORY STATEMENTS EXPECTED. The directory has compare.py, which compares two answers.
"""

import struct
import sys
from pathlib import Path

from iotdb import Session as client
from iotdb.thrift.rpc.ttypes import TSExecuteStatementReq, TSOpenSessionReq

LEAST_SHARE = 0.95
NUMBERS = {"INT32": ">i", "INT64": ">q", "FLOAT": ">f", "DOUBLE": ">d"}
NOT_KNOWN = 703


class Sessions:
    """A session for each time zone."""

    def __init__(self, host, port, version):
        self._address = (host, port)
        self._sessions = {}
        # The client always identifies itself as 0.13, so override that.
        configuration = {"configuration": {"version": version}}
        client.TSOpenSessionReq = lambda **fields: TSOpenSessionReq(**(fields | configuration))

    def execute(self, zone, sql):
        if zone not in self._sessions:
            session = client.Session(*self._address, "root", "root", zone_id=zone)
            session.open(False)
            self._sessions[zone] = session
        session = self._sessions[zone]
        # Use the raw response, because the client's result object drops some names and types.
        request = TSExecuteStatementReq(session._Session__session_id, sql, session._Session__statement_id, 100_000)
        return session._Session__client.executeStatement(request)


def answer_of(response):
    status = response.status
    if status.code != 200:
        return {"kind": "error", "code": status.code, "msg": status.message.split("\n")[0]}
    if response.columns is None:
        return {"kind": "ok"}
    data = response.queryDataSet
    times = [time for (time,) in struct.iter_unpack(">q", data.time)]
    places = response.columnNameIndexMap or {name: at for at, name in enumerate(dict.fromkeys(response.columns))}
    columns = [
        cells(data.valueList[places[name]], data.bitmapList[places[name]], kind, len(times))
        for name, kind in zip(response.columns, response.dataTypeList)
    ]
    has_time = not response.ignoreTimeStamp
    rows = [([str(time)] if has_time else []) + [column[at] for column in columns] for at, time in enumerate(times)]
    return {"kind": "rows", "timed": has_time, "cols": response.columns, "types": response.dataTypeList, "rows": rows}


def cells(values, present, kind, rows):
    at = 0
    found = []
    for row in range(rows):
        if not (present[row // 8] >> (7 - row % 8)) & 1:
            found.append(None)
        elif kind == "BOOLEAN":
            found.append("true" if values[at] else "false")
            at += 1
        elif kind == "TEXT":
            (length,) = struct.unpack_from(">i", values, at)
            found.append(values[at + 4 : at + 4 + length].decode())
            at += 4 + length
        else:
            (number,) = struct.unpack_from(NUMBERS[kind], values, at)
            found.append("NaN" if number != number else str(number))
            at += struct.calcsize(NUMBERS[kind])
    return found


def is_known(real, answer):
    """Returns False if one of the servers does not support the statement."""
    if real["kind"] == "error":
        return False
    return answer["kind"] != "error" or not (answer["code"] == NOT_KNOWN or "expected" in answer["msg"])


def main(host, port, version, directory, statements, expected):
    sys.path.insert(0, directory)
    import compare

    sessions = Sessions(host, int(port), version)
    real = compare.load(Path(directory) / expected)
    known = same = 0
    for line in Path(statements).read_text(encoding="utf-8").splitlines():
        name, zone, sql = line.split("\t", 2)
        answer = {"id": name, "sql": sql, **answer_of(sessions.execute(zone, sql))}
        if name not in real or not is_known(real[name], answer):
            continue
        known += 1
        outcome = compare.compare(real[name], answer)
        same += outcome == "same"
        if outcome != "same":
            print(f"  {name} {outcome}: {sql}\n    IoTDB     {compare.show(real[name], 200)}\n    Ringtide  {compare.show(answer, 200)}")
    print(f"{same} of {known} the same, {100 * same / known:.1f} %")
    sys.exit(0 if same >= LEAST_SHARE * known else 1)


if __name__ == "__main__":
    main(*sys.argv[1:])
