"""Rewrites the exported tables with DuckDB, and prints the CPU time of writing and the output size as JSON."""

import glob
import json
import os
import sys
import time

import duckdb

lake, out = sys.argv[1:]
database = duckdb.connect()
database.execute("SET threads = 1")
seconds = size = 0
for table in glob.glob(f"{lake}/root.*"):
    files = glob.glob(f"{table}/month=*/*.parquet")
    query = "SELECT * FROM read_parquet(?, hive_partitioning = false) ORDER BY device, time"
    database.execute(f"CREATE OR REPLACE TABLE rows AS {query}", [files])
    before = time.process_time()
    database.table("rows").write_parquet(out, compression="zstd")
    seconds += time.process_time() - before
    size += os.path.getsize(out)
print(json.dumps({"seconds": seconds, "bytes": size}))
