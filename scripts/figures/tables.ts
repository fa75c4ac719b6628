/** The generated parts of docs/benchmarks.md and docs/internals/figures.md, by the name in their markers. */
import {
  type Compared,
  FLEET_HOSTS,
  HISTORY_POINTS,
  LINES_HOSTS,
  ofFleetLoad,
  ofFleetQuery,
  ofInfluxQl,
  ofLines,
  ofTablets,
  SYSTEMS,
} from "./comparisons.ts";
import { type Cell, figureOf, type Published, ranked, rounded, table } from "./published.ts";

const TABLET_QUERIES = {
  raw100kx10: "100,000 rows of ten series",
  raw1k: "1,000 rows of ten series",
  filter: "ten series, with a condition that a sixth of the rows meet",
  agg1: "count, average and maximum of one series",
  aggPart1: "the same for a range that cuts through blocks",
  groupBy1000: "one series in 1,000 windows",
  count1000: "count of each of 1,000 series",
  avg1000: "average of each of 1,000 series",
  max1000: "maximum of each of 1,000 series",
  last1000: "last value of each of 1,000 series",
};

const FLEET_QUERIES = [
  ...["single-groupby-1-1-1", "single-groupby-1-8-1", "single-groupby-5-1-1", "single-groupby-5-8-1"],
  ...["cpu-max-all-1", "cpu-max-all-8", "high-cpu-1"],
  ...["double-groupby-1", "double-groupby-5", "double-groupby-all", "high-cpu-all", "lastpoint"],
  "groupby-orderby-limit",
];

const REMOTE_WRITE = {
  microsPerSample: "CPU µs per later sample",
  microsPerSeries: "CPU µs per new series",
  microsOverall: "CPU µs per sample, with the new series",
  peakMb: "peak memory, MiB",
};

const SENDERS = {
  library: "client library",
  "raw-tablets": "client library, `rawTabletFromArrays`",
  "line-protocol": "line protocol",
  "mqtt-json": "MQTT, JSON",
  "mqtt-line": "MQTT, line protocol",
  "rest-records": "REST `insertRecords`",
  "rest-tablet": "REST `insertTablet`",
  sql: "`INSERT` on `/sql`",
};
const FOR_ONE_DEVICE = ["rest-tablet", "sql"];

const HISTORY_CASES = {
  live: "live: a TTL, a backfill, unflushed rows and a writer",
  "live-compacted": "the same after compaction",
  plain: "written in time order",
  "late-rows": "with 5% more rows that arrived late",
  "late-rows-compacted": "the same after compaction",
  deletions: "with 10,000 deletions of ten points each",
  "deletions-compacted": "the same after compaction",
  ttl: "with a TTL that hides the oldest tenth",
};

const FAULTS = {
  kill: "`kill -9`",
  full: "disk full",
};

const HELD_FAULTS = {
  drop: "all packets dropped",
  pause: "process suspended (SIGSTOP)",
  link: "one link cut",
  "one-way": "one direction cut",
  slow: "slow disk, 200 ms per sync",
  hang: "hung disk",
};
const FAILOVER_CLUSTERS = ["3 nodes", "4 nodes", "etcd"];

const SCANS = {
  "long series: filter": "one series, with a value filter",
  "long series: stddev": "one series, `stddev`",
  "long series: GROUP BY time": "one series, GROUP BY time",
  "plant: filter BY DEVICE": "200 devices, value filter, ALIGN BY DEVICE",
  "fleet: GROUP BY time LEVEL": "50,000 devices, GROUP BY time and LEVEL",
  "fleet: filter BY DEVICE": "50,000 devices, value filter, ALIGN BY DEVICE",
};

const KINDS = {
  switch: "BOOLEAN that rarely changes",
  "set-point": "DOUBLE set point, held for 100 rows on average",
  counter: "INT32 counter",
  weather: "DOUBLE, hourly weather in Seattle",
  "float-walk": "FLOAT random walk, one decimal",
  walk: "DOUBLE random walk, two decimals",
  "walk-6-decimals": "DOUBLE random walk, six decimals",
  "full-entropy": "DOUBLE noise with all digits",
  words: "TEXT, one of five words",
  "log-lines": "TEXT, log lines",
};

const rowsOf = <Row>(labels: Readonly<Record<string, string>>, cellsOf: (key: string) => readonly Row[]) =>
  Object.entries(labels).map(([key, label]) => [label, ...cellsOf(key)]);

const joined = (cells: readonly Cell[]): string =>
  cells.map((cell) => (typeof cell === "number" ? rounded(cell) : cell)).join(" / ");

/** Each cell has the figure of the query's first runs, and that of its warm ones. */
function firstAndWarm(query: string, cellsOf: (row: string) => readonly Cell[]): Cell[] {
  const first = cellsOf(`${query}, first runs`);
  return [query, ...cellsOf(query).map((warm, at) => (warm === undefined ? undefined : joined([first[at], warm])))];
}

const largestNodeMb = (run: Published, part: string): number =>
  Math.max(...[0, 1, 2].map((node) => figureOf(run, part, "rssMb", node)));

function theRun({ version, commit, date, machine, peers, updates = {} }: Published): string {
  const { cores, cpu, memoryGib, fileSystem, node } = machine;
  const versions = Object.entries(peers).map((titleAndVersion) => titleAndVersion.join(" "));
  return [
    `- Version: Ringtide ${version} (commit \`${commit}\`) on Node.js ${node}, measured on ${date}.`,
    `- Machine: ${cores} cores (${cpu}), ${memoryGib} GiB of memory, ${fileSystem}.`,
    `- Compared with: ${versions.join(", ")}.`,
    ...Object.entries(updates).map(([part, update]) => {
      const newer = Object.entries(update.peers).filter(([title, own]) => own !== peers[title]);
      const compared = newer.length === 0 ? "" : ` Installed then: ${newer.map((one) => one.join(" ")).join(", ")}.`;
      return `- Measured later: the part \`${part}\`, with Ringtide ${update.version} (commit \`${update.commit}\`) on ${update.date}, on ${update.machine.cores} cores (${update.machine.cpu}).${compared}`;
    }),
  ].join("\n");
}

function ingest(run: Published): string {
  const of = (figure: string) => figureOf(run, "ingest", figure);
  return table(
    ["M points/s", "tablet p50, ms", "tablet p99, ms", "longest write stall, ms", "bytes per point in data files"],
    [[of("pointsPerSecond") / 1e6, ...["tabletP50Ms", "tabletP99Ms", "longestPauseMs", "fileBytesPerPoint"].map(of)]],
    0,
  );
}

function tablets(run: Published): string {
  return table(
    ["", ...SYSTEMS],
    [
      ["ingest, M points/s", ...ranked("highest", ofTablets(run, "ingest, M points/s acknowledged"))],
      ["ingest, server CPU µs per point", ...ranked("lowest", ofTablets(run, "server CPU seconds per M points"))],
      ...Object.entries(TABLET_QUERIES).map(([query, label]) => [
        `${label}, ms`,
        ...ranked("lowest", ofTablets(run, `${query}, ms`)),
      ]),
    ],
  );
}

function singleRows(run: Published): string {
  const figures = ["writes/s", "p50, ms", "p99, ms", "server CPU µs per write"];
  const rows = ["1 client", "16 clients", "256 clients"].map((clients) => [
    clients,
    ...figures.map((figure) => {
      const pair = ["ours", "theirs"].map((side) =>
        figureOf(run, "etcd", "peers", "etcd", "figures", `${figure}, ${clients}`, side, "median"),
      );
      return joined(ranked(figure === "writes/s" ? "highest" : "lowest", pair));
    }),
  ]);
  return table(["Ringtide / etcd", ...figures], rows);
}

function lines(run: Published): string {
  const row = (label: string, best: "highest" | "lowest", figure: string) => [
    label,
    ...ranked(best, [...ofLines(run, figure), figureOf(run, "lines", LINES_HOSTS, "QuestDB, sync", figure)]),
    figureOf(run, "lines", LINES_HOSTS, "Ringtide, 3 nodes", figure),
  ];
  return table(
    ["4,000 hosts", ...SYSTEMS, "QuestDB with sync", "Ringtide, three nodes"],
    [
      row("M points/s", "highest", "millionsPerSecond"),
      row("CPU ns per point", "lowest", "cpuNsPerPoint"),
      row("peak memory of a process, MiB", "lowest", "peakMb"),
      row("data directory after a flush, MB", "lowest", "directoryMb"),
      row("data directory after a clean stop, MB", "lowest", "stoppedDirectoryMb"),
    ],
  );
}

function fleet(run: Published): string {
  const cells = (compared: Compared, ...path: readonly string[]) => [
    ...ranked("lowest", compared.toSpliced(SYSTEMS.indexOf("InfluxDB"), 1)),
    figureOf(run, "fleet-3-nodes", FLEET_HOSTS, ...path),
    figureOf(run, "fleet-100000", 100_000, ...path),
  ];
  const load = (label: string, figure: string) => [
    label,
    ...cells(ofFleetLoad(run, figure), "load", "Ringtide", figure),
  ];
  return table(
    ["40,000 hosts", "Ringtide", "VictoriaMetrics", "QuestDB", "Ringtide, three nodes", "Ringtide, 100,000 hosts"],
    [
      load("load, CPU ns per point", "cpuNsPerPoint"),
      load("load, peak memory of a process, MiB", "peakMb"),
      load("bytes per point in the data directory", "directoryBytesPerPoint"),
      load("bytes per point in data files", "bytesPerPoint"),
      ...FLEET_QUERIES.map((query) =>
        firstAndWarm(query, (row) => cells(ofFleetQuery(run, row), "queries", row, "Ringtide")),
      ),
    ],
  );
}

function influxQl(run: Published): string {
  const rows = FLEET_QUERIES.map((query) => firstAndWarm(query, (row) => ranked("lowest", ofInfluxQl(run, row))));
  return table(["4,000 hosts, CPU ms, first / warm", "Ringtide", "InfluxDB"], rows);
}

function prometheus(run: Published): string {
  const of = (figure: string) =>
    ranked(
      "lowest",
      ["Ringtide", "VictoriaMetrics"].map((system) => figureOf(run, "prometheus", system, figure)),
    );
  return table(["", "Ringtide", "VictoriaMetrics"], rowsOf(REMOTE_WRITE, of));
}

function frames(run: Published): string {
  const rows = ["pandas", "Polars"].map((library) => {
    const of = (...path: readonly string[]) => figureOf(run, "frames", `${library}, ms`, ...path);
    const ratios = ["min", "median", "max"].map((round) => of("ratio", round));
    return [library, ...ranked("lowest", [of("ours", "median"), of("theirs", "median")]), joined(ratios)];
  });
  return table(["ms", "Ringtide", "QuestDB", "Ringtide's relative speed: worst / median / best round"], rows);
}

function overload(run: Published): string {
  const systems = SYSTEMS.filter((system) => system !== "QuestDB");
  const row = (label: string, figure: string, loads: readonly number[]) => [
    label,
    ...systems.map((system) => joined(loads.map((load) => figureOf(run, "overload", "results", system, load, figure)))),
  ];
  return table(
    ["", ...systems],
    [
      row("peak, M points/s", "peakMillions", [0]),
      row("acknowledged, % of the peak", "percentOfPeak", [0, 1]),
      row("slowest probe, ms", "probeMs", [0, 1]),
      row("median latency before, ms", "beforeMs", [0]),
      row("median latency 5 s afterward, ms", "afterMs", [0, 1]),
    ],
  );
}

function protocols(run: Published): string {
  const cellOf = (shape: string, sender: string) =>
    shape === "devices" && FOR_ONE_DEVICE.includes(sender)
      ? undefined
      : figureOf(run, "protocols", shape, sender, "cpuNsPerPoint") / 1000;
  return table(
    ["CPU µs per point, for a batch of", "one row", "1,000 devices, one row each", "one device, 10,000 rows"],
    rowsOf(SENDERS, (sender) => ["single", "devices", "rows"].map((shape) => cellOf(shape, sender))),
  );
}

function history(run: Published): string {
  const of = (name: string) =>
    ["lastHour", "count", "filter"].map((query) =>
      joined(["FirstMs", "Ms"].map((phase) => figureOf(run, "history", HISTORY_POINTS, name, query + phase))),
    );
  return table(
    ["100 M points, CPU ms, first / warm", "rows of the last hour", "count of all points", "value filter"],
    rowsOf(HISTORY_CASES, of),
  );
}

function failover(run: Published): string {
  const of = (part: string, fault: string) =>
    [
      ["otherLeadsMs", "median"],
      ["longestPauseMs", "median"],
      ["longestPauseMs", "max"],
    ].map((path) => figureOf(run, part, fault, ...path) / 1000);
  return table(
    ["failure of the leader", "median failover, s", "median stall, s", "longest stall, s"],
    [
      ...rowsOf(FAULTS, (fault) => of("failover", fault)),
      ["`kill -9` with [shorter timeouts](operations.md#faster-failover)", ...of("failover-fast", "kill")],
    ],
  );
}

function heldFaults(run: Published): string {
  const tableOf = (title: string, divisor: number, paths: readonly (readonly string[])[]): string => {
    const cellOf = (cluster: string, fault: string): string =>
      paths
        .map((path) => rounded(figureOf(run, "failover-held", "clusters", cluster, "faults", fault, ...path) / divisor))
        .join(" / ");
    return table(
      [title, "Ringtide, three nodes", "Ringtide, four nodes", "etcd"],
      rowsOf(HELD_FAULTS, (fault) => FAILOVER_CLUSTERS.map((cluster) => cellOf(cluster, fault))),
    );
  };
  return [
    tableOf("stall of the median / worst caller, s", 1000, [
      ["stall", "medianMs"],
      ["stall", "worstMs"],
    ]),
    tableOf("latency of the worst caller, before / late in the fault, ms", 1, [
      ["latencyBefore", "worstMs"],
      ["latencyLate", "worstMs"],
    ]),
    `The machine's load average was ${rounded(figureOf(run, "failover-held", "machine", "after", "load5"))} during the last five minutes of the run.`,
  ].join("\n\n");
}

function threads(run: Published): string {
  const of = (...path: readonly string[]) => figureOf(run, "threads", ...path);
  const scan = (name: string) => [
    ...["base", "threads"].map((side) => of("queries", name, side, "ms")),
    `${rounded((100 * of("queries", name, "threads", "loopMs")) / of("queries", name, "threads", "cpuMs"))}%`,
  ];
  const bySide = (label: string, figureFor: (side: string) => number) => [
    label,
    figureFor("theirs"),
    figureFor("ours"),
    "",
  ];
  return table(
    ["", "one thread", "two threads", "event loop's share of the CPU time"],
    [
      ...rowsOf(SCANS, scan).map(([label, ...cells]) => [`${label}, ms`, ...cells]),
      bySide("p99 of single writes on an idle node, ms", (side) => of("writes", side, "alone", "p99Ms")),
      bySide("p99 of single writes during a continuous scan, ms", (side) => of("writes", side, "beside", "p99Ms")),
      bySide("peak memory of the node, MiB", (side) => of("peakMb", side)),
    ],
  );
}

function encodings(run: Published): string {
  const rows = rowsOf(KINDS, (kind) => [figureOf(run, "encodings", "kinds", kind, "compactedBytesPerPoint")]);
  return table(["values", "bytes per point"], rows);
}

function memory(run: Published): string {
  const of = (...path: readonly string[]) => figureOf(run, "schema", ...path);
  return table(
    ["", "per node"],
    [
      ["memory after the sustained ingest of [tablets](#tablets), MiB", largestNodeMb(run, "ingest")],
      ["memory for the schema of a device with ten series, bytes", figureOf(run, "series", "bytesPerDevice")],
      ["a million series: time to create them, s", of("series") / of("seriesPerSecond")],
      ["a million series: memory after creating them, MiB", largestNodeMb(run, "schema")],
      ["a million series: data directory with one point each, MB", of("nodeBytes") / 1e6],
      ["a million series: restart after `kill -9`, s", of("restarted", "seconds")],
      ["a million series: memory after that restart, MiB", of("restarted", "rssMb")],
    ],
  );
}

function sync(run: Published): string {
  const of = (...path: readonly (string | number)[]) => figureOf(run, "sync", ...path);
  return table(
    ["sync", ""],
    [
      ["backlog, M points/s", of("pointsPerSecond") / 1e6],
      ["peak memory of the sync client, MiB", Math.max(of("senderMb", 0), of("senderMb", 1))],
      ...[10, 60, 600, 3600].map((period) => [
        `bytes sent per point, with a period of ${period} s`,
        of("bytesPerPoint", period),
      ]),
    ],
  );
}

export const TABLES: Readonly<Record<string, (run: Published) => string>> = {
  ...{ run: theRun, ingest, tablets, rows: singleRows, lines, fleet, influxql: influxQl, protocols, history },
  ...{ prometheus, frames, overload, failover, threads, encodings, memory, sync },
  "failover-held": heldFaults,
};
