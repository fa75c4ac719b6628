"""Writes files from plans with PyPI's tsfile, and reads them back. The protocol is in plan.ts."""

import datetime
import os
import signal
import struct
import sys

import tsfile
from tsfile import ColumnCategory, Compressor, TSDataType, TSEncoding

NULL = "~"
FIRST, LAST = -(2**63), 2**63 - 1
FLOATS = {"FLOAT": ">f", "DOUBLE": ">d"}


def value_of(kind, text):
    if kind.name == "BOOLEAN":
        return text == "true"
    if kind.name == "DATE":
        return datetime.date(int(text) // 10000, int(text) // 100 % 100, int(text) % 100)
    if kind.name in ("INT32", "INT64", "TIMESTAMP"):
        return int(text)
    if kind.name in FLOATS:
        return struct.unpack(FLOATS[kind.name], bytes.fromhex(text))[0]
    return bytes.fromhex(text) if kind.name == "BLOB" else bytes.fromhex(text).decode()


def text_of(kind, value):
    if value is None:
        return NULL
    if kind.name == "BOOLEAN":
        return "true" if value else "false"
    if kind.name == "DATE":
        return str(value.year * 10000 + value.month * 100 + value.day)
    if kind.name in ("INT32", "INT64", "TIMESTAMP"):
        return str(value)
    if kind.name in FLOATS:
        return struct.pack(FLOATS[kind.name], value).hex()
    return (value.encode() if isinstance(value, str) else bytes(value)).hex()


def declare(writer, kind, name, tags, columns):
    if kind == "table":
        category = [ColumnCategory.TAG] * tags + [ColumnCategory.FIELD] * len(columns)
        schemas = [tsfile.ColumnSchema(column[0], column[1], category[i]) for i, column in enumerate(columns)]
        writer.register_table(tsfile.TableSchema(name, schemas))
    else:
        for column in columns:
            writer.register_timeseries(name, tsfile.TimeseriesSchema(*column))


def write_row(writer, name, declared, time, texts):
    kind, _, columns = declared
    cells = [(c[0], value_of(c[1], text), c[1]) for c, text in zip(columns, texts) if text != NULL]
    if kind != "table":
        writer.write_row_record(tsfile.RowRecord(name, time, [tsfile.Field(*cell) for cell in cells]))
        return
    tablet = tsfile.Tablet([c[0] for c in columns], [c[1] for c in columns], 1)
    tablet.set_table_name(name)
    tablet.add_timestamp(0, time)
    for column, value, _ in cells:
        tablet.add_value_by_name(column, 0, value)
    writer.write_table(tablet)


def write(base):
    """Returns the declared schema and the writer, which must stay referenced for the file to stay open."""
    declared, writer = {}, None
    with open(base + ".plan", encoding="utf-8") as plan:
        lines = [line.rstrip("\n").split("\t") for line in plan]
    for verb, *words in lines:
        if verb == "open":
            settings = {"page_writer_max_point_num_": int(words[0]), "max_degree_of_index_node_": int(words[1])}
            tsfile.set_tsfile_config({**settings, "time_encoding_type_": TSEncoding[words[2]]})
            writer = tsfile.TsFileWriter(base + ".tsfile")
        elif verb in ("plain", "table"):
            fours = [words[i : i + 4] for i in range(2, len(words), 4)]
            columns = [(n, TSDataType[t], TSEncoding[e], Compressor[c]) for n, t, e, c in fours]
            declared[words[0]] = (verb, int(words[1]), columns)
            declare(writer, verb, words[0], int(words[1]), columns)
        elif verb == "row":
            write_row(writer, words[0], declared[words[0]], int(words[1]), words[2:])
        elif verb == "flush":
            writer.flush()
        elif verb == "close":
            writer.close()
    return declared, writer


def read_table(reader, name, tags, columns):
    with reader.query_table(name, [column[0] for column in columns], FIRST, LAST) as rows:
        while rows.next():
            cells = [(c[0], c[1].name, text_of(c[1], rows.get_value_by_name(c[0]))) for c in columns]
            device = "|".join([name] + [f"{tag}={text}" for tag, _, text in cells[:tags]])
            for column, kind, text in cells[tags:]:
                yield device, column, kind, str(rows.get_value_by_index(1)), text


def read_device(reader, name, _tags, columns):
    for column, kind, *_ in columns:
        with reader.query_timeseries(name, [column], FIRST, LAST) as rows:
            while rows.next():
                text = text_of(kind, rows.get_value_by_index(2))
                yield name, column, kind.name, str(rows.get_value_by_index(1)), text


def write_and_read(base):
    declared, _writer = write(base)
    print("@written", flush=True)
    reader = tsfile.TsFileReader(base + ".tsfile")
    with open(base + ".read", "w", encoding="utf-8") as out:
        for name, (kind, tags, columns) in declared.items():
            points = (read_table if kind == "table" else read_device)(reader, name, tags, columns)
            out.writelines("\t".join(point) + "\n" for point in points if point[4] != NULL)


def in_own_process(base):
    """The library is native code, and an unsupported combination may crash the process."""
    child = os.fork()
    if child == 0:
        signal.alarm(5)
        try:
            write_and_read(base)
            print("@done", flush=True)
        except Exception as error:
            print(f"@failed {type(error).__name__}: {error}".replace("\n", " "), flush=True)
        os._exit(0)
    status = os.waitpid(child, 0)[1]
    if os.WIFSIGNALED(status):
        print(f"@failed ended by {signal.Signals(os.WTERMSIG(status)).name}", flush=True)


if len(sys.argv) == 1:
    for members in (TSDataType, TSEncoding, Compressor):
        print("@" + " ".join(member.name for member in members))
for plan_name in sys.argv[2:]:
    in_own_process(os.path.join(sys.argv[1], plan_name))
