/** The run behind docs/benchmarks.md. That page describes these sizes, so change both together. */
export interface Part {
  readonly name: string;
  /** The words after `npm run`, without `--`. */
  readonly command: string;
  /** Flags that override the sizes, for `--trial`. */
  readonly trial: string;
  /** Runs of the whole command; each figure is their median. The others take medians of their own rounds. */
  readonly runs?: number;
  /** The command skips a peer that is not installed, but the tables need its figures. */
  readonly peers?: readonly string[];
}

/** In the order of the columns in the published tables. */
export const DATABASES = ["influxdb", "victoria-metrics", "questdb"];
const FEW_ROUNDS = "--turns 1 --cpu-ms 10";
const FEW_HOSTS = `--hosts 100 --minutes 10 ${FEW_ROUNDS}`;
const KINDS = "walk walk-6-decimals full-entropy weather float-walk counter set-point switch words log-lines";

/** The most important come first. */
export const PARTS: readonly Part[] = [
  { name: "ingest", command: "bench ingest", trial: "--seconds 1", runs: 3 },
  {
    name: "peers",
    command: `bench peers --peers ${DATABASES}`,
    trial: "--turns 1 --share 0.05 --repetitions 1 --queries raw1k",
    peers: DATABASES,
  },
  {
    name: "etcd",
    command: "bench peers --peers etcd --turns 5 --seconds 3",
    trial: "--turns 1 --seconds 0.2",
    peers: ["etcd"],
  },
  { name: "fleet", command: "bench fleet --hosts 40000", trial: FEW_HOSTS, peers: ["victoria-metrics", "questdb"] },
  { name: "lines", command: "bench fleet --load-only --nodes 1,3", trial: "--points 1e5 --turns 1", peers: DATABASES },
  {
    name: "influxql",
    command: "bench fleet --influxql --hosts 4000 --minutes 20",
    trial: FEW_HOSTS,
    peers: ["influxdb"],
  },
  { name: "fleet-100000", command: "bench fleet --hosts 100000 --peers none", trial: FEW_HOSTS },
  { name: "fleet-3-nodes", command: "bench fleet --hosts 40000 --nodes 3 --peers none", trial: FEW_HOSTS },
  { name: "failover", command: "robustness leader --runs 5 --fault kill,full", trial: "--runs 1" },
  { name: "failover-fast", command: "robustness leader --runs 5 --fault kill --fast", trial: "--runs 1" },
  {
    name: "failover-held",
    command: "robustness failover --side-by-side --logs .bench/failover",
    trial: "--seconds 5 --fault pause",
    peers: ["etcd"],
  },
  {
    name: "prometheus",
    command: "bench prometheus --scrapes 6",
    trial: "--series 4000 --turns 1",
    peers: ["victoria-metrics"],
  },
  { name: "frames", command: "bench frames --turns 9", trial: "--points 1e6 --turns 1", peers: ["questdb"] },
  { name: "overload", command: "bench overload", trial: "--seconds 2", peers: ["influxdb", "victoria-metrics"] },
  { name: "protocols", command: "bench protocols --only devices,rows,single", trial: FEW_ROUNDS },
  {
    name: "history",
    command: "bench history --points 1e8 --only live,plain,late-rows,deletions,ttl",
    trial: `--points 2e6 ${FEW_ROUNDS}`,
  },
  { name: "schema", command: "bench schema", trial: "--devices 1000" },
  { name: "series", command: "bench series", trial: "--devices 2000" },
  { name: "encodings", command: `bench tsfile ${KINDS}`, trial: "" },
  {
    name: "threads",
    command: "bench threads --only long,plant,fleet,writes --repetitions 5",
    trial: "--points 4e5 --repetitions 1",
  },
  { name: "sync", command: "bench sync --turns 2 --seconds 1", trial: "" },
];
