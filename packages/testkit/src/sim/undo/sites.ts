import type { Session } from "@ringtide/client";
import { ExportSite, LAKE } from "../export/export-site.ts";
import { TableReader } from "../export/table-reader.ts";
import { RECOVERY_LIMIT_MS } from "../plain-cluster.ts";
import type { SeedContext } from "../run-seed.ts";
import { SimCluster } from "../sim-cluster.ts";
import { drawBlockRows, SMALL_SIZES } from "../sim-config.ts";
import { TwoClusters } from "../sync/two-clusters.ts";
import { CHANGING, readPoints } from "./statements.ts";
import type { Points } from "./undo-model.ts";
import { WRITE_TIMEOUT_MS } from "./undoing-client.ts";

/** A sync target or an export. */
interface Copy {
  readonly name: string;
  readonly create: () => Promise<unknown>;
  /** Starts the programs that are not running. */
  readonly supervise: () => void;
  readonly read: () => Promise<Points>;
}

export interface Site {
  readonly cluster: SimCluster;
  readonly copy?: Copy;
}

const flags = { write_operation_timeout_ms: String(WRITE_TIMEOUT_MS), expiry_interval_ms: "2000" };

export function plainSite({ seed, world }: SeedContext): Site {
  const cluster = new SimCluster({ seed, world, isSupervised: true, flags, blockRows: drawBlockRows(seed) });
  return { cluster };
}

export function syncedSite({ seed, world, random }: SeedContext): Site {
  const clusters = new TwoClusters({
    seed,
    world,
    random,
    isElastic: true,
    flags,
    changes: SMALL_SIZES,
    onRound: () => undefined,
  });
  let session: Session | undefined;
  const copy: Copy = {
    name: "sync target",
    create: () => clusters.target.form(),
    supervise: () => clusters.startSenders(),
    read: async () => {
      session ??= (await clusters.target.connect()).session;
      return readPoints(session, clusters.targetPath);
    },
  };
  return { cluster: clusters.source, copy };
}

export function exportedSite({ seed, world }: SeedContext): Site {
  const site = new ExportSite({ seed, world, flags, blockRows: drawBlockRows(seed) });
  const readers = CHANGING.map(({ path }) => new TableReader(site.store, `${LAKE}/${path}`));
  const order = { do: "createExport", path: "root.live.**", mode: "FULL_AND_CONTINUOUS", destination: LAKE } as const;
  const copy: Copy = {
    name: "export",
    create: () => site.cluster.runFor(site.ask(order), RECOVERY_LIMIT_MS),
    supervise: () => {
      site.startCollectors();
      site.startTool(0);
    },
    read: () => readTables(readers),
  };
  return { cluster: site.cluster, copy };
}

async function readTables(readers: readonly TableReader[]): Promise<Points> {
  const points = new Map<string, number>();
  for (const reader of readers)
    for (const [key, row] of await reader.rows()) {
      const [device, micros] = key.split(" ");
      for (const [, name, value] of row.matchAll(/\b([ab])=(\S+)/g))
        points.set(`${device}.${name} ${Number(micros) / 1000}`, Number(value));
    }
  return points;
}
