"""Writes with IoTDB's Python client and its default settings. Arguments: HOST PORT.

Each input line is JSON: "open", "close", or a list of rows. The response is a line with `ok` or the error.
"""

import json
import sys

from iotdb.Session import Session
from iotdb.utils.IoTDBConstants import TSDataType


def insert(session: Session, rows: list[dict]) -> None:
    session.insert_records(
        [row["device"] for row in rows],
        [row["time"] for row in rows],
        [["v"] for _ in rows],
        [[TSDataType.DOUBLE] for _ in rows],
        [[row["value"]] for row in rows],
    )


def main(host: str, port: int) -> None:
    session = None
    for line in sys.stdin:
        request = json.loads(line)
        try:
            if request == "open":
                session = Session(host, port)
                session.open(False)
            elif request == "close":
                session.close()
            else:
                insert(session, request)
            print("ok", flush=True)
        except Exception as error:
            print(json.dumps(repr(error)), flush=True)


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]))
