/** `fleet --wordings`: averages over all hosts, each written with and without ALIGN BY TAGS. */
import { filesIn } from "../compactions.ts";
import { seeded } from "../data-kinds.ts";
import { percentile, printColumns, short } from "../figures.ts";
import type { HttpClient } from "../peers/http.ts";
import { settle } from "../peers/side.ts";
import { PATIENCE_MS, type WatchedCluster } from "../watched-cluster.ts";
import { FIELDS, type Fleet, type Insert } from "./data.ts";
import { type Effort, measureInTurns } from "./measure.ts";
import { hostOf, tagsOf } from "./tags.ts";
import { START_MS, STEP_MS } from "./times.ts";

export const LAYOUTS = ["flushed", "unflushed", "late", "kinds"] as const;
export type Layout = (typeof LAYOUTS)[number];

export interface RunningCluster {
  readonly title: string;
  readonly cluster: WatchedCluster;
  readonly http: HttpClient;
}

interface Average {
  readonly name: string;
  readonly by: "fleet" | "region" | "host";
  readonly hasAllFields?: boolean;
  readonly factor?: number;
}

export const AVERAGES: readonly Average[] = [
  { name: "fleet-one-field", by: "fleet" },
  { name: "fleet-all-fields", by: "fleet", hasAllFields: true },
  { name: "region", by: "region" },
  { name: "host-plain", by: "host" },
  { name: "host-times-two", by: "host", factor: 2 },
];

const MAX_WINDOWS = 10;
const LATE_SHARE = 0.05;
const KINDS = 9;

const regionOf = (host: number): string | undefined => new Map(tagsOf(host)).get("region");

export class Wordings {
  readonly #fleet: Fleet;
  readonly #layout: Layout;
  readonly #windowMs: number;
  readonly #windows: number;
  readonly #hosts: readonly number[];
  readonly #regions: ReadonlyMap<string | undefined, readonly number[]>;

  constructor(fleet: Fleet, layout: Layout) {
    this.#fleet = fleet;
    this.#layout = layout;
    this.#windowMs = STEP_MS * Math.ceil((fleet.endMs - START_MS) / STEP_MS / MAX_WINDOWS);
    this.#windows = Math.ceil((fleet.endMs - START_MS) / this.#windowMs);
    this.#hosts = Array.from({ length: fleet.hosts }, (_, host) => host);
    this.#regions = Map.groupBy(this.#hosts, regionOf);
  }

  #fieldCountOf(host: number): number {
    return FIELDS.length - (this.#layout === "kinds" ? host % KINDS : 0);
  }

  /** Loads all builds at the same time. Late rows follow a flush, so their files overlap the others. */
  async load(builds: readonly RunningCluster[]): Promise<void> {
    const write = async (insert: Insert): Promise<void> => {
      if (insert.hosts.length === 0) return;
      const body = this.#fleet.linesOf(insert, (host) => this.#fieldCountOf(host));
      await Promise.all(builds.map(({ http }) => http.call("POST", "/write?db=bench", body)));
    };
    const random = seeded(1);
    const late: Insert[] = [];
    for (const { timeMs, hosts } of this.#fleet.inserts()) {
      const isLate = Map.groupBy(hosts, () => this.#layout === "late" && random() < LATE_SHARE);
      late.push({ timeMs, hosts: isLate.get(true) ?? [] });
      await write({ timeMs, hosts: isLate.get(false) ?? [] });
    }
    if (this.#layout === "late") await Promise.all(builds.map(({ cluster }) => cluster.untilInFiles()));
    for (const insert of late) await write(insert);
    for (const { title, cluster } of builds) {
      await settle(
        this.#layout === "unflushed" ? { pids: cluster.pids, untilInFiles: () => Promise.resolve() } : cluster,
      );
      const files = filesIn(`${cluster.nodes[0]?.dataDirectory}/groups`, ".tsfile").length;
      console.log(`${title}: loaded, ${files} data files on the first node`);
    }
  }

  /** A query by host returns only the last host, so that the figure excludes sending the result. */
  #statementsOf({ by, hasAllFields, factor }: Average): readonly string[] {
    const { hosts, endMs } = this.#fleet;
    const item = `avg(${hasAllFields ? "*" : FIELDS[0]})${factor === undefined ? "" : ` * ${factor}`}`;
    const select = `SELECT ${item} FROM root.bench.cpu.** GROUP BY ([${START_MS}, ${endMs}), ${this.#windowMs}ms)`;
    if (by === "fleet") return [`${select}, LEVEL = 1`, `${select} ALIGN BY TAGS()`];
    if (by === "region") return [`${select}, TAGS(region)`, `${select} ALIGN BY TAGS(region)`];
    return [
      `${select} LIMIT ${this.#windows} OFFSET ${(hosts - 1) * this.#windows} ALIGN BY DEVICE`,
      `${select} SLIMIT 1 SOFFSET ${hosts - 1} ALIGN BY TAGS(hostname)`,
    ];
  }

  #expected({ by, factor = 1 }: Average, key: string, field: number, fromMs: number): number {
    const all = by === "fleet" ? this.#hosts : by === "host" ? [hostOf(key)] : (this.#regions.get(key) ?? []);
    const hosts = all.filter((host) => field < this.#fieldCountOf(host));
    let sum = 0;
    let count = 0;
    for (let timeMs = fromMs; timeMs < Math.min(this.#fleet.endMs, fromMs + this.#windowMs); timeMs += STEP_MS) {
      for (const host of hosts) sum += this.#fleet.valueAt(timeMs, host, field);
      count += hosts.length;
    }
    return (factor * sum) / count;
  }

  /** Returns a function that runs the statement, and checks its first result. */
  #askerOf({ session }: WatchedCluster, average: Average, sql: string): () => Promise<void> {
    let isChecked = false;
    return async () => {
      const result = await session.execute(sql, { timeoutMs: PATIENCE_MS });
      const rows = await result.toArray();
      if (isChecked) return;
      const fields = result.columns.map(({ name }) => FIELDS.findIndex((field) => name.includes(`${field})`)));
      const found = rows.length * fields.filter((field) => field >= 0).length;
      const perWindow = average.by === "region" ? this.#regions.size : average.hasAllFields ? FIELDS.length : 1;
      if (found !== this.#windows * perWindow)
        throw new Error(`${found} values, expected ${this.#windows * perWindow}`);
      for (const { time, values } of rows)
        for (const [at, field] of fields.entries()) {
          if (field < 0) continue;
          const expected = this.#expected(average, String(values[0]), field, Number(time));
          if (!(Math.abs(Number(values[at]) - expected) < 1e-9)) throw new Error(`${values[at]}, expected ${expected}`);
        }
      isChecked = true;
    };
  }

  /** The second build, if any, is the baseline. Returns the median CPU times in ms, by question and column. */
  async compare(builds: readonly RunningCluster[], averages: readonly Average[], effort: Effort): Promise<object> {
    const titles = builds.flatMap(({ title }) => [title, `${title}, by tags`]);
    const hasBaseline = builds.length > 1;
    const rows = [
      ["CPU ms per query", ...titles, "slower / faster", ...(hasBaseline ? ["each / release's faster"] : [])],
    ];
    const results: Record<string, object> = {};
    for (const average of averages) {
      const runs = builds.flatMap(({ title, cluster }) =>
        this.#statementsOf(average).map((sql) => ({
          title: `${sql} on ${title}`,
          pids: cluster.pids,
          ask: this.#askerOf(cluster, average, sql),
        })),
      );
      const outcomes = await measureInTurns(runs, effort);
      if (outcomes.includes("FAILED")) process.exitCode = 1;
      const medians = outcomes.map((each) => (typeof each === "string" ? Number.NaN : percentile(each, 0.5)));
      const own = medians.slice(0, 2);
      const ratios = own.map((cpuMs) => short(cpuMs / Math.min(...medians.slice(2)))).join(", ");
      const spread = short(Math.max(...own) / Math.min(...own));
      rows.push([average.name, ...medians.map(short), spread, ...(hasBaseline ? [ratios] : [])]);
      results[average.name] = Object.fromEntries(titles.map((title, at) => [title, medians[at]]));
    }
    printColumns(rows);
    return results;
  }
}
