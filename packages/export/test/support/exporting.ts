import type { SyncToolSettings } from "@ringtide/export";
import type { CreatedExport, DoctorReport, ExportsReport, OperatorRequest, TaskReport } from "@ringtide/proto";
import type { SimClusterOptions } from "@ringtide/testkit";
import { ExportSite, LAKE, rowsOfCluster, TableReader } from "@ringtide/testkit";

type Order = Partial<OperatorRequest<"createExport">>;

interface Options extends Partial<SimClusterOptions> {
  readonly settings?: Partial<SyncToolSettings>;
  /** Whether to start the collectors and one SyncTool. True by default. */
  readonly starts?: boolean;
}

const LIMIT_MS = 120_000;

/** A simulated cluster of one node, unless the options say otherwise, with the programs of the export. */
export async function exporting({ settings = {}, starts = true, ...options }: Options = {}) {
  const replicas = { default_replica_num: String(Math.min(3, options.nodes ?? 1)) };
  const site = new ExportSite({ seed: 1, nodes: 1, ...options, flags: { ...replicas, ...options.flags } });
  const { cluster, store } = site;
  const during = <T>(work: Promise<T>) => cluster.runFor(work, LIMIT_MS);
  site.settings = settings;
  await cluster.form();
  const { session } = await during(cluster.connect());
  if (starts) {
    site.startCollectors();
    site.startTool(0);
    await cluster.run(3000);
  }
  const ask = <T>(...what: Parameters<ExportSite["ask"]>) => during(site.ask<T>(...what));
  const tasks = async () => (await ask<ExportsReport>({ do: "exports" })).tasks;
  const until = async (what: string, holds: () => Promise<boolean>) => {
    for (const untilMs = cluster.world.nowMs + LIMIT_MS; !(await holds()); await cluster.run(500))
      if (cluster.world.nowMs > untilMs) throw new Error(`not in time: ${what}: ${JSON.stringify(await tasks())}`);
  };
  const lines = (rows: ReadonlyMap<string, string>) => Array.from(rows, (row) => row.join(" ")).sort();
  const table = async (folder: string) => lines(await new TableReader(store, `${LAKE}/${folder}`).rows());
  return {
    ...{ site, cluster, store, session, during, ask, tasks, until, table },
    sql: async (...statements: string[]) => {
      for (const statement of statements) await during(session.execute(statement));
    },
    create: async (order: Order = {}, as = {}) => {
      const usual = { path: "root.a.**", mode: "FULL_AND_CONTINUOUS", destination: LAKE } as const;
      return (await ask<CreatedExport>({ do: "createExport", ...usual, ...order }, as)).task;
    },
    /** Waits until the first task satisfies a condition. */
    task: async (what: string, holds: (task: TaskReport) => boolean) => {
      let found: TaskReport | undefined;
      await until(what, async () => {
        [found] = await tasks();
        return found !== undefined && holds(found);
      });
      return found as TaskReport;
    },
    /** Waits until the table matches the cluster. */
    follows: (storageGroup = "root.a") =>
      until(`the table of ${storageGroup} follows`, async () => {
        const here = lines(await during(rowsOfCluster(session, storageGroup)));
        return here.join() === (await table(storageGroup)).join();
      }),
    problems: async () =>
      (await ask<DoctorReport>({ do: "doctor" })).problems.filter(({ problem }) => problem.startsWith("export")),
  };
}

export function insert(device: string, time: number, value: number | string, measurement = "s"): string {
  return `INSERT INTO ${device}(time, ${measurement}) VALUES (${time}, ${value})`;
}
