"""Checks every write method of the client. Each check writes its own devices and reads them back."""

from iotdb.utils.IoTDBConstants import Compressor, TSDataType, TSEncoding
from iotdb.utils.Tablet import Tablet

import tables

NAMES = ["b", "i", "l", "f", "d", "t"]
TYPES = [
    TSDataType.BOOLEAN,
    TSDataType.INT32,
    TSDataType.INT64,
    TSDataType.FLOAT,
    TSDataType.DOUBLE,
    TSDataType.TEXT,
]
FIRST = [True, -7, 9007199254740993, 1.5, -2.25, "Grüße, 世界"]
SECOND = [False, 2147483647, -1, 0.0, 1024.5, "two words"]
FIRST_TEXT = "true | -7 | 9007199254740993 | 1.5 | -2.25 | Grüße, 世界"
SECOND_TEXT = "false | 2147483647 | -1 | 0.0 | 1024.5 | two words"
GAPS = [[None, 5, None, None, 0.5, None], [True, None, 6, 2.5, None, "x"]]
GAPS_TEXT = "1 | null | 5 | null | null | 0.5 | null\n2 | true | null | 6 | 2.5 | null | x"


class Inserts:
    def __init__(self, session, group, steps):
        self.session, self.group, self.steps = session, group, steps

    def run(self):
        self.series()
        self.records("insert_{}", "", "")
        self.records("insert_aligned_{}", "aligned ", "a")
        self.strings()
        self.tablets("insert_{}", "", "")
        self.tablets("insert_aligned_{}", "aligned ", "a")
        self.properties()

    def writes(self, name, method, *args):
        self.steps.passes(f"insert {name}", getattr(self.session, method), *args)

    def holds(self, name, device, expected):
        sql = f"SELECT b, i, l, f, d, t FROM {device}"
        self.steps.same(f"read {name}", expected, lambda: tables.rows(self.session, sql))

    def series(self):
        session, made = self.session, f"{self.group}.made"
        kind = (TSDataType.INT32, TSEncoding.RLE, Compressor.SNAPPY)
        self.steps.passes("create a series", session.create_time_series, f"{made}.one", *kind)
        self.steps.passes(
            "create several series",
            session.create_multi_time_series,
            [f"{made}.two", f"{made}.three"],
            [TSDataType.DOUBLE, TSDataType.TEXT],
            [TSEncoding.PLAIN] * 2,
            [Compressor.SNAPPY] * 2,
        )
        exists = session.check_time_series_exists
        self.steps.same("a series that exists", True, lambda: exists(f"{made}.one"))
        self.steps.same("a series that does not exist", False, lambda: exists(f"{made}.four"))

    def properties(self):
        session, device = self.session, f"{self.group}.labelled"
        kind = (TSDataType.INT32, TSEncoding.RLE, Compressor.SNAPPY)
        labels = (None, {"unit": "C"}, {"maker": "x"}, "heat")
        self.steps.passes("create a series with properties", session.create_time_series, f"{device}.s", *kind, *labels)
        self.writes("by an alias", "insert_record", device, 1, ["heat"], [TSDataType.INT32], [7])
        self.steps.same("read what an alias got", "1 | 7", lambda: tables.rows(session, f"SELECT s FROM {device}"))
        for name, sql, part in (
            ("an alias", f"SHOW TIMESERIES {device}.s", "| heat |"),
            ("tags and attributes", f"SHOW TIMESERIES {device}.s", '{"unit":"C"} | {"maker":"x"}'),
            ("that records are aligned", f"SHOW DEVICES {self.group}.arecord1", "| true"),
            ("that tablets are aligned", f"SHOW DEVICES {self.group}.atablet2", "| true"),
        ):
            self.steps.same(f"show {name}", True, lambda: part in tables.rows(session, sql))

    def records(self, method, kind, prefix):
        one, two, many = (f"{self.group}.{prefix}{name}" for name in ("record1", "record2", "rows"))
        self.writes(f"one {kind}record", method.format("record"), one, 1, NAMES, TYPES, FIRST)
        self.holds(f"one {kind}record", one, f"1 | {FIRST_TEXT}")
        rows = ([2, 3], [NAMES, NAMES], [TYPES, TYPES], [FIRST, SECOND])
        self.writes(f"{kind}records of several devices", method.format("records"), [one, two], *rows)
        self.holds(f"{kind}records of the first device", one, f"1 | {FIRST_TEXT}\n2 | {FIRST_TEXT}")
        self.holds(f"{kind}records of the second device", two, f"3 | {SECOND_TEXT}")
        self.writes(f"{kind}records of one device", method.format("records_of_one_device"), many, *rows)
        self.holds(f"{kind}records of one device", many, f"2 | {FIRST_TEXT}\n3 | {SECOND_TEXT}")

    def strings(self):
        session, made = self.session, f"{self.group}.made"
        insert = session.insert_str_record
        self.steps.passes("insert a string record", insert, made, 1, ["one", "three"], ["12", "word"])
        self.steps.passes("insert another string record", insert, made, 2, ["two"], ["2.5"])
        self.made_holds("string records take the types of the series", "1 | 12 | null | word\n2 | null | 2.5 | null")
        if hasattr(session, "insert_string_records_of_one_device"):
            rows = ([3, 4], [["two"], ["three"]], [["3.5"], ["more"]])
            self.writes("string records of one device", "insert_string_records_of_one_device", made, *rows)
            self.made_holds("string records of one device", "3 | null | 3.5 | null\n4 | null | null | more", "time > 2")

    def made_holds(self, name, expected, condition="time > 0"):
        sql = f"SELECT one, two, three FROM {self.group}.made WHERE {condition}"
        self.steps.same(name, expected, lambda: tables.rows(self.session, sql))

    def tablets(self, method, kind, prefix):
        one, two, gaps = (f"{self.group}.{prefix}{name}" for name in ("tablet1", "tablet2", "gaps"))
        both = f"1 | {FIRST_TEXT}\n2 | {SECOND_TEXT}"

        def tablet(device, rows):
            return Tablet(device, NAMES, TYPES, rows, [1, 2])

        self.writes(f"one {kind}tablet", method.format("tablet"), tablet(one, [FIRST, SECOND]))
        self.holds(f"one {kind}tablet", one, both)
        tablets = [tablet(one, [SECOND, FIRST]), tablet(two, [FIRST, SECOND])]
        self.writes(f"several {kind}tablets", method.format("tablets"), tablets)
        self.holds(f"{kind}tablets over older rows", one, f"1 | {SECOND_TEXT}\n2 | {FIRST_TEXT}")
        self.holds(f"{kind}tablets of a new device", two, both)
        self.writes(f"an {kind}tablet with nulls", method.format("tablet"), tablet(gaps, GAPS))
        self.holds(f"an {kind}tablet with nulls", gaps, GAPS_TEXT)
