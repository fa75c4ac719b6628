import { sleep } from "@ringtide/common";
import type { SeededRandom } from "../../random/seeded-random.ts";
import type { WorkloadSession } from "../../workload/points.ts";
import { type BesidesOptions, besides } from "../besides.ts";
import { Violation } from "../checks/violation.ts";

const THINK_MS = 400;
const DEVICES = Array.from({ length: 4 }, (_, i) => `archive.d${i}`);
/** The target cluster has these rows from an earlier installation of the source, which writes only later ones. */
const OLD_TIMES = [1, 2, 3];
const FIRST_TIME = 100;
const TIMES = 200;
const TARGET_TAG = '"owner":"target"';

/*
 * Series for which the target cluster has older rows and its own tag. Both must survive whatever the source cluster
 * deletes or alters.
 */

export async function prepareArchive(target: WorkloadSession, targetPath: string): Promise<void> {
  await target.execute(`SET STORAGE GROUP TO ${targetPath}.archive`);
  for (const device of DEVICES) {
    await target.execute(`CREATE TIMESERIES ${targetPath}.${device}.v WITH DATATYPE=DOUBLE TAGS(owner=target)`);
    const rows = OLD_TIMES.map((time) => `(${time}, 0)`).join(", ");
    await target.execute(`INSERT INTO ${targetPath}.${device}(time, v) VALUES ${rows}`);
  }
}

/** Changes these series in the source cluster until `stop` is aborted. */
export async function changeArchive(options: BesidesOptions): Promise<void> {
  while (!options.stop.aborted) {
    await besides(options, statement(options.random));
    await sleep(options.clock, THINK_MS, options.stop).catch(() => undefined);
  }
}

function statement(random: SeededRandom): string {
  const device = `root.${random.pick(DEVICES)}`;
  const time = FIRST_TIME + random.below(TIMES);
  const kind = random.unit();
  if (kind < 0.02) return "DELETE STORAGE GROUP root.archive";
  if (kind < 0.07) return `DELETE TIMESERIES ${device}.v`;
  if (kind < 0.2) return `DELETE FROM ${device}.v WHERE time <= ${time}`;
  if (kind < 0.3) return `ALTER TIMESERIES ${device}.v UPSERT TAGS(${random.pick(["owner", "line"])}=edge)`;
  return `INSERT INTO ${device}(time, v) VALUES (${time}, ${time}), (${time + 1}, ${time})`;
}

/**
 * Returns undefined if the target has its own rows and the source's, and no others unless a deletion was held back.
 * Throws if it has lost any of its own data.
 */
export async function archiveDifference(
  { source, target }: Readonly<Record<"source" | "target", WorkloadSession>>,
  { targetPath, hasHeldBack }: { readonly targetPath: string; readonly hasHeldBack: boolean },
): Promise<string | undefined> {
  const rowsOf = async (session: WorkloadSession, sql: string) => (await session.execute(sql)).toArray();
  const timesOf = async (session: WorkloadSession, device: string) =>
    (await rowsOf(session, `SELECT * FROM ${device}`)).map((row) =>
      Number((row as unknown as { readonly time: bigint }).time),
    );
  for (const device of DEVICES) {
    const [here, there] = [await timesOf(source, `root.${device}`), await timesOf(target, `${targetPath}.${device}`)];
    const series = (await rowsOf(target, `SHOW TIMESERIES ${targetPath}.${device}`))
      .flatMap(({ values }) => values)
      .join();
    if (!OLD_TIMES.every((time) => there.includes(time)) || !series.includes(TARGET_TAG))
      throw new Violation(
        "the target keeps its older rows and its tags",
        `${device} has the times ${there}, and is ${series}`,
      );
    const expected = [...OLD_TIMES, ...here];
    if (there.filter((time) => !hasHeldBack || expected.includes(time)).join() !== expected.join())
      return `${device} has the times ${here} at the source and ${there} at the target`;
  }
  return undefined;
}
