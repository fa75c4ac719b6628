import type { Script } from "../scripts/named-programs.ts";

export const BENCH: Script = {
  usage: "Usage: npm run bench -- [NAME] [FLAGS]\n\nbench/README.md describes the benchmarks and their flags.",
  programs: {
    all: {
      file: "bench/all.ts",
      description: "the main benchmarks, compared with the baseline (--record); the default",
    },
    publish: {
      file: "bench/publish.ts",
      description: "measures all figures of docs/benchmarks.md, in about an hour; the same as --publish",
    },
    ingest: { file: "bench/cluster/ingest.ts", description: "ingest rate, tablet latency, bytes per point and memory" },
    rows: { file: "bench/cluster/single-rows.ts", description: "single-row writes from 1, 16 and 256 clients" },
    counts: {
      file: "bench/cluster/row-counts.ts",
      description: "messages, promises, timers and system calls per single-row write",
    },
    profile: { file: "bench/cluster/profile.ts", description: "CPU profile of three nodes during ingest" },
    query: { file: "bench/cluster/query.ts", description: "latency of ten typical queries" },
    expressions: {
      file: "bench/cluster/expressions.ts",
      description:
        "cost of expressions, text filters and sorting, relative to plain reads; of consumption (--data meters)",
    },
    threads: {
      file: "bench/cluster/threads.ts",
      description: "large aggregates with one query thread and with two, small queries, and writes beside a scan",
    },
    schema: {
      file: "bench/cluster/schema.ts",
      description: "creating and listing a million series, and starting a node that has them",
    },
    "console-tree": {
      file: "bench/cluster/console-tree.ts",
      description: "opening and searching a million series in the console's explorer; needs Chromium",
    },
    growth: {
      file: "bench/cluster/growth.ts",
      description: "ingest, queries, memory and restart time at 10, 100 and 1000 million points",
    },
    history: {
      file: "bench/cluster/history.ts",
      description: "queries over 100 and 1000 million points, with late rows, deletions and a TTL",
    },
    expiry: { file: "bench/cluster/expiry.ts", description: "disk space and rewritten bytes as a history expires" },
    undo: {
      file: "bench/cluster/undo.ts",
      description: "cost of undoable deletions, and of undoing 100 million points",
    },
    tables: { file: "bench/cluster/tables.ts", description: "CPU time and memory of queries through ringtide tables" },
    churn: { file: "bench/cluster/churn.ts", description: "memory of a node while series arrive and expire" },
    alerts: { file: "bench/cluster/alerts.ts", description: "CPU time of an alert run over 40,000 devices" },
    continuous: { file: "bench/cluster/continuous.ts", description: "cost of 1,000 idle continuous queries" },
    catchup: {
      file: "bench/cluster/catch-up.ts",
      description: "a restarted node catching up from the log and from snapshots",
    },
    elections: {
      file: "bench/cluster/elections.ts",
      description: "elections and leadership transfers under full load; --release COMMIT compares with a release",
    },
    elastic: { file: "bench/cluster/elastic.ts", description: "adding, removing and replacing nodes under load" },
    iotdb: {
      file: "bench/cluster/iotdb.ts",
      description: "write rate of IoTDB's Java session, relative to our client library",
    },
    protocols: {
      file: "bench/cluster/protocols.ts",
      description: "cost of writes by line protocol, MQTT, REST and /sql, relative to our client library",
    },
    sparkplug: {
      file: "bench/cluster/sparkplug.ts",
      description: "cost of Sparkplug B, relative to JSON over MQTT, for 10 and 10,000 devices",
    },
    sensors: {
      file: "bench/cluster/sensors.ts",
      description: "memory, CPU time and disk writes of an idle node, and with 200 MQTT sensors; needs root",
    },
    "console-plot": {
      file: "bench/cluster/console-plot.ts",
      description: "longest pause of the web console while it draws a year of one-second points (--days N)",
    },
    "console-load": { file: "bench/cluster/console-load.ts", description: "cost of 20 open overviews of the console" },
    secured: { file: "bench/cluster/secured.ts", description: "cost of passwords and TLS" },
    sync: { file: "bench/cluster/sync.ts", description: "sync to another cluster" },
    "sync-link": {
      file: "bench/cluster/sync-link.ts",
      description: "bytes and CPU time of the sync client's connection; --baseline DIR compares with another checkout",
    },
    verify: { file: "bench/cluster/verify.ts", description: "verification and repair of replicas" },
    csv: { file: "bench/cluster/csv.ts", description: "CSV import and export" },
    into: {
      file: "bench/cluster/select-into.ts",
      description: "SELECT INTO, relative to a client that reads and writes the same rows",
    },
    load: { file: "bench/cluster/load-tsfile.ts", description: "loading a TsFile written by IoTDB's library" },
    backup: {
      file: "bench/cluster/backup.ts",
      description: "backup and restore, their effect on inserts, and a day of backups (--only PART)",
    },
    export: { file: "bench/cluster/export.ts", description: "export to Parquet tables" },
    raft: { file: "bench/parts/raft.ts", description: "one Raft group without storage, optionally compared with etcd" },
    idle: { file: "bench/parts/idle-groups.ts", description: "cost of many idle Raft groups" },
    raftlog: { file: "bench/parts/raftlog.ts", description: "appends and recovery of the Raft log" },
    rpc: { file: "bench/parts/rpc.ts", description: "cost of a message and of a call" },
    engine: { file: "bench/parts/engine.ts", description: "the storage engine of one replica" },
    changes: { file: "bench/parts/changes.ts", description: "what readers of changes add to the cost of a row" },
    tsfile: { file: "bench/parts/tsfile.ts", description: "size and speed of the encodings, by kind of data" },
    series: {
      file: "bench/parts/series.ts",
      description: "memory and CPU time of a million series, until they expire",
    },
    tags: { file: "bench/parts/tags.ts", description: "memory and lookup time of the tag index" },
    writer: { file: "bench/parts/row-writer.ts", description: "cost of a row in the client library's writer" },
    peers: { file: "bench/peers/peers.ts", description: "Ringtide compared with other installed databases" },
    fleet: {
      file: "bench/peers/fleet.ts",
      description:
        "the queries of TSBS over thousands of hosts, in InfluxQL (--influxql) or their load (--load-only), compared with other databases",
    },
    frames: {
      file: "bench/peers/frames.ts",
      description: "pandas and Polars read 10 million points as Arrow, compared with QuestDB's fastest format",
    },
    prometheus: {
      file: "bench/peers/prometheus.ts",
      description: "CPU time and memory of remote write with 200,000 series, compared with VictoriaMetrics",
    },
    overload: {
      file: "bench/peers/overload.ts",
      description: "600 senders that offer 2 and 10 times the capacity, compared with other databases",
    },
    versus: {
      file: "bench/peers/versus.ts",
      description:
        "this build compared with an earlier one (--release COMMIT): queries, --inserts, --rows or --tablets",
    },
  },
};
