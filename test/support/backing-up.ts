import { type BackupOptions, parseKeep, Repository, tidy, verify } from "@ringtide/backup";
import { operate, type Session } from "@ringtide/client";
import { asRingtideError, assert, parseAddress } from "@ringtide/common";
import type { ObjectStore } from "@ringtide/object-store";
import type { DoctorReport } from "@ringtide/proto";
import type { SimCluster, SimClusterOptions, SimNode } from "@ringtide/testkit";
import { BackupSite, clientAddress, type RestoreChoice, SAFE } from "@ringtide/testkit";

const LIMIT_MS = 600_000;
export const DEVICES = Array.from({ length: 12 }, (_, i) => `root.a.d${i}`);
/** Simulated disks are small. */
const FLAGS = { disk_low_water_bytes: "4194304", disk_reserve_bytes: "1048576" };

/** Starts a simulated cluster with one row in each of `DEVICES`, and a store for its backups. */
export async function backingUp(options: Partial<SimClusterOptions> = {}) {
  const replicas = { default_replica_num: String(Math.min(3, options.nodes ?? 3)) };
  const site = new BackupSite({ seed: 1, ...options, flags: { ...FLAGS, ...replicas, ...options.flags } });
  const { cluster, store } = site;
  const during = <T>(work: Promise<T>) => cluster.runFor(work, LIMIT_MS);
  await cluster.form();
  const process = cluster.addClientProcess();
  const repository = (through?: ObjectStore) => Repository.open(site.optionsOf(process, through));
  const tidying = async (keep: string, through?: ObjectStore) => tidy(await repository(through), parseKeep(keep));
  const on = (session: Session) => ({
    sql: async (...statements: string[]) => {
      for (const statement of statements) await during(session.execute(statement));
    },
    /** The rows of a statement as text. */
    rows: async (statement = "SELECT s FROM root.a.* ALIGN BY DEVICE") => {
      const rows = await during(session.execute(statement).then((result) => result.toArray()));
      return rows.map(({ time, values }) => [...(time === undefined ? [] : [time]), ...values].join(" ")).sort();
    },
  });
  const connect = async (to: SimCluster, as = {}) => on((await during(to.connect(as))).session);
  const own = await connect(cluster);
  const write = (time: number) => own.sql(...DEVICES.map((d) => `INSERT INTO ${d}(time, s) VALUES (${time}, ${time})`));
  await write(1);
  const restoreOn = (node: SimNode, choice?: RestoreChoice) =>
    during(site.restore(node, choice)).finally(() => node.kill());
  const doctor = (of: typeof cluster) =>
    during(operate<DoctorReport>(parseAddress(clientAddress(of.node(0).name)), { do: "doctor" }, { net: process.net }));
  return {
    ...{ site, cluster, store, process, during, connect, write, restoreOn, ...own },
    backUp: (changes?: Partial<BackupOptions>, of?: SimCluster) => during(site.backUp(process, changes, of)),
    verify: (isDeep = true) => during(repository().then((opened) => verify(opened, { isDeep }))),
    /** Confirms the clocks, as an operator does after a long shutdown. */
    confirmTime: async (of = cluster) => {
      const time = of.node(0).node?.cluster.time;
      assert(time !== undefined, "the first node runs");
      await during(time.known.then(() => time.confirm()));
    },
    tidying,
    tidy: (keep: string) => during(tidying(keep)),
    /** The names of the objects in a folder of the store. */
    objects: (folder = "objects") => [...store.objects.keys()].filter((url) => url.startsWith(`${SAFE}/${folder}`)),
    /** Restores a backup, and starts the new cluster. */
    restored: async (nodes: number, choice?: RestoreChoice, flags?: Record<string, string>) => {
      const restored = site.newCluster(nodes, flags);
      for (const node of restored.nodes) await restoreOn(node, choice);
      await restored.form();
      return restored;
    },
    problems: async (of = cluster) => (await doctor(of)).problems,
    remarks: async () => (await doctor(cluster)).remarks,
  };
}

/** Returns the code and message of the error that `work` rejects with. */
export function refusal(work: Promise<unknown>): Promise<string> {
  return work.then(
    () => "no error",
    (error: unknown) => `${asRingtideError(error).code}: ${asRingtideError(error).message}`,
  );
}
