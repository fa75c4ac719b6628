"""Reads a Delta table as analysts do. Prints, for each reader, the count, sum and digest of each series as JSON."""

import glob
import hashlib
import json
import os
import sys

import duckdb
import numpy
from deltalake import DeltaTable
from duckdb_extensions import import_extension

KEYS = ("device", "time", "month")


def by_duckdb(table):
    import_extension("delta")
    database = duckdb.connect()
    database.execute("LOAD delta; SET TimeZone = 'UTC'")
    return database.execute("SELECT * FROM delta_scan(?)", [table]).df()


def by_pandas(table):
    return DeltaTable(table).to_pandas()


def by_spark(table):
    from pyspark.sql import SparkSession

    spark = (
        SparkSession.builder.master("local[1]")
        .config("spark.jars", ",".join(glob.glob(os.environ["DELTA_JARS"] + "/*.jar")))
        .config("spark.sql.extensions", "io.delta.sql.DeltaSparkSessionExtension")
        .config("spark.sql.catalog.spark_catalog", "org.apache.spark.sql.delta.catalog.DeltaCatalog")
        .config("spark.databricks.delta.snapshotPartitions", "1")
        .config("spark.driver.host", "127.0.0.1")
        .config("spark.driver.bindAddress", "127.0.0.1")
        .config("spark.driver.memory", "2g")
        .config("spark.ui.enabled", "false")
        .getOrCreate()
    )
    return spark.read.format("delta").load(table).toArrow().to_pandas()


def points_of(frame):
    """Yields the path, the times in milliseconds and the values of each series that has points."""
    for device, rows in frame.sort_values(["device", "time"]).groupby("device"):
        for name in (name for name in frame.columns if name not in KEYS):
            points = rows[rows[name].notna()]
            if len(points) > 0:
                yield f"{device}.{name}", points["time"].dt.as_unit("ms").astype("int64"), points[name]


def series_of(frame):
    """The digest is the SHA-256 of all times in milliseconds, and then of all values, each as a double."""
    found = {}
    for path, *columns in points_of(frame):
        times, values = (column.to_numpy().astype("<f8") for column in columns)
        digest = hashlib.sha256(times.tobytes() + values.tobytes()).hexdigest()
        found[path] = {"count": len(values), "sum": numpy.cumsum(values)[-1], "digest": digest}
    return found


def dump(file, *tables):
    with open(file, "w", encoding="utf-8") as out:
        for table in tables:
            for path, times, values in points_of(by_duckdb(table)):
                print(json.dumps([path, times.tolist(), values.tolist()]), file=out)


def doubles_in_versions(table):
    """Replays the log, and counts the duplicate rows in each version."""
    files, doubles = set(), 0
    commits = sorted(glob.glob(f"{table}/_delta_log/*.json"))
    for commit in commits:
        for action in map(json.loads, open(commit, encoding="utf-8")):
            files.discard(action.get("remove", {}).get("path"))
            files.update([action["add"]["path"]] if "add" in action else [])
        if files:
            query = "SELECT count(*) - count(DISTINCT (device, time)) FROM read_parquet(?, union_by_name = true)"
            doubles += duckdb.execute(query, [[f"{table}/{path}" for path in files]]).fetchone()[0]
    return {"versions": len(commits), "doubles": doubles}


def main(table, *flags):
    readers = {"DuckDB": by_duckdb, "pandas": by_pandas, "Spark": by_spark}
    result = {"readers": {name: series_of(read(table)) for name, read in readers.items()}}
    if "--versions" in flags:
        result.update(doubles_in_versions(table))
    print(json.dumps(result))


if sys.argv[1] == "--dump":
    dump(*sys.argv[2:])
else:
    main(*sys.argv[1:])
