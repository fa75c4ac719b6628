"""TIMESTAMP, DATE, BLOB and STRING, which clients have from 2.0 on."""

from datetime import date

from iotdb.utils.IoTDBConstants import TSDataType
from iotdb.utils.Tablet import Tablet

NAMES = ["due", "day", "raw", "label"]
TYPES = ["TIMESTAMP", "DATE", "BLOB", "STRING"]
VALUES = [7, date(2026, 12, 31), b"\xff\x00", "a"]


def check(session, group, steps):
    if not hasattr(TSDataType, "BLOB"):
        return
    types = [TSDataType[name] for name in TYPES]
    record = (f"{group}.trecord", 1, NAMES, types, list(VALUES))
    steps.passes("insert a record of the later types", session.insert_record, *record)
    tablet = Tablet(f"{group}.ttablet", NAMES, types, [list(VALUES)], [1])
    steps.passes("insert a tablet of the later types", session.insert_tablet, tablet)
    for name in ("trecord", "ttablet"):
        steps.same(f"read the later types of {name}", (TYPES, VALUES), lambda: read(session, f"{group}.{name}"))


def read(session, device):
    with session.execute_query_statement(f"SELECT due, day, raw, label FROM {device}") as data:
        due, day, raw, label = data.next().get_fields()
        values = [due.get_long_value(), day.get_date_value(), raw.get_binary_value(), label.get_string_value()]
        return [kind.name for kind in data.get_column_types()[1:]], values
