"""The Python side of peers/frames.ts: read_frames.py write|read RINGTIDE_URL QUESTDB_URL POINTS TURNS

`read` prints its figures as JSON, and its progress to standard error.
"""
import json, math, sys, time, urllib.parse, urllib.request
import numpy as np, pandas as pd, polars as pl, pyarrow as pa, pyarrow.csv, pyarrow.parquet

step, ringtide, questdb, points, turns = sys.argv[1:]
START_MS = 1_767_225_600_000
# Two of the ten columns lack every tenth value.
ROWS = math.ceil(float(points) / 9.8) + 1
WARM_UP_READS = 5
opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def make_table():
    """Seven measured values with two decimals, a counter, a code and a switch.

    There is no text, because pyarrow 27 cannot read it from the Parquet of QuestDB 9.3.4.
    """
    random, row = np.random.default_rng(1), np.arange(ROWS)
    walk = lambda: (20_000 + np.cumsum(random.integers(-20, 21, ROWS))) / 100
    columns = {f"d{at}": pa.array(walk(), mask=(row % 10 == 3) if at == 0 else None) for at in range(7)}
    columns["total"] = pa.array(2**53 + np.cumsum(random.integers(0, 100, ROWS)))
    columns["code"] = pa.array(random.integers(0, 1000, ROWS), mask=row % 10 == 7)
    columns["running"] = pa.array(row // 600 % 2 == 0)
    return pa.table({"Time": pa.array(START_MS + 1000 * row, pa.timestamp("ms", "UTC")), **columns})


TABLE = make_table()
NAMES = TABLE.column_names[1:]


def write():
    frame = pl.from_arrow(TABLE)
    fields = [pl.format(name + ("={}i" if frame.schema[name] == pl.Int64 else "={}"), name) for name in NAMES]
    line = pl.format("m {} {}", pl.concat_str(fields, separator=",", ignore_nulls=True), pl.col("Time").dt.epoch("ms"))
    for part in frame.iter_slices(50_000):
        body = "\n".join([*part.select(line).to_series(), ""]).encode()
        for url in [f"{ringtide}/write?db=frames&precision=ms", f"{questdb}/write?precision=ms"]:
            opener.open(url, body).read()


def get(url, **parameters):
    return opener.open(f"{url}?{urllib.parse.urlencode(parameters, quote_via=urllib.parse.quote)}")


def from_questdb(path, **parameters):
    return get(questdb + path, query=f"SELECT timestamp, {', '.join(NAMES)} FROM m", **parameters)


def download(response):
    """Parquet cannot be read while it arrives. A buffer that is large enough spares the copy that `read()` makes."""
    buffer = pa.allocate_buffer(160 * ROWS + 65_536)
    size = response.readinto(memoryview(buffer).cast("B"))
    assert size < buffer.size
    return pa.BufferReader(buffer.slice(0, size))


def parquet(codec):
    return from_questdb("/exp", fmt="parquet", **({"compression_codec": codec} if codec else {}))


def from_arrow():
    """Reads as docs/python.md does."""
    q = f"SELECT {', '.join(NAMES)} FROM root.frames.m"
    return pa.ipc.open_stream(get(f"{ringtide}/sql", q=q, format="arrow", zone="UTC")).read_all()


LIBRARIES = {"pandas": lambda table: table.to_pandas(types_mapper=pd.ArrowDtype), "Polars": pl.from_arrow}
QUESTDB_TABLES = {
    "CSV": lambda: pa.csv.read_csv(download(from_questdb("/exp"))),
    "Parquet": lambda: pa.parquet.read_table(download(parquet(None))),
    "Parquet, uncompressed": lambda: pa.parquet.read_table(download(parquet("uncompressed"))),
    "Parquet, LZ4": lambda: pa.parquet.read_table(download(parquet("lz4_raw"))),
}


def questdb_readers(library):
    to_frame = LIBRARIES[library]
    readers = {name: lambda table=table: to_frame(table()) for name, table in QUESTDB_TABLES.items()}
    if library == "Polars":
        readers["Parquet, uncompressed, without pyarrow"] = lambda: pl.read_parquet(parquet("uncompressed").read())
    return readers


def check(frame, has_exact_types):
    is_polars = isinstance(frame, pl.DataFrame)
    table = (frame.to_arrow() if is_polars else pa.Table.from_pandas(frame)).rename_columns(TABLE.column_names)
    if has_exact_types and is_polars:
        assert frame.dtypes == pl.from_arrow(TABLE.slice(0, 1)).dtypes, frame.schema
    elif has_exact_types:
        assert table.schema.types == TABLE.schema.types, table.schema
    assert table.cast(TABLE.schema).equals(TABLE), "the values or nulls differ from those that were written"


def timed_ms(read, has_exact_types=False):
    start = time.perf_counter()
    frame = read()
    ms = 1000 * (time.perf_counter() - start)
    check(frame, has_exact_types)
    return ms


def read():
    say = lambda text: print(text, file=sys.stderr)
    say(f"{sum(len(column) - column.null_count for column in TABLE.columns[1:])} points in {ROWS} rows")
    start = time.perf_counter()
    json.load(from_questdb("/exec"))
    json_ms = 1000 * (time.perf_counter() - start)
    say(f"QuestDB, JSON, only parsed: {json_ms:.0f} ms")
    figures = []
    for library, to_frame in LIBRARIES.items():
        readers = questdb_readers(library)
        trials = {name: min(timed_ms(reader) for _ in range(2)) for name, reader in readers.items()}
        say(f"QuestDB, {library}: " + "; ".join(f"{name} {ms:.0f} ms" for name, ms in trials.items()))
        fastest = min(trials, key=trials.get)
        assert trials[fastest] < json_ms
        ours = lambda: to_frame(from_arrow())
        sides = [("ours", lambda: timed_ms(ours, True)), ("theirs", lambda: timed_ms(readers[fastest]))]
        for _, run in sides * WARM_UP_READS:
            run()
        rounds = [{side: run() for side, run in sides[:: 1 - turn % 2 * 2]} for turn in range(int(turns))]
        say(f"QuestDB, {library}: the fastest is {fastest}")
        figures.append({"name": f"{library}, ms", "isBetter": "lower", "turns": rounds})
    say("every frame has the values and nulls that were written, and Ringtide's have their types")
    print(json.dumps(figures))


{"write": write, "read": read}[step]()
