import type { Session } from "@ringtide/client";
import { Violation } from "../checks/violation.ts";
import type { Coverage } from "../coverage.ts";
import type { FaultKind } from "../faults/fault.ts";
import {
  joinCluster,
  plainNemesis,
  RECOVERY_LIMIT_MS,
  recover,
  splitGroups,
  untilNewestVersion,
  watchLogs,
} from "../plain-cluster.ts";
import type { SeedContext } from "../run-seed.ts";
import { SimCluster } from "../sim-cluster.ts";
import { clientAddress, drawBlockRows } from "../sim-config.ts";
import { Consumer } from "./consumer.ts";
import { selectLines } from "./mirror.ts";
import { AGED, Writer } from "./writer.ts";

/** The writer runs alone for this long, then the second subscription begins, and then the faults last twice as long. */
const PHASE_MS = 10_000;
const KINDS: readonly FaultKind[] = ["kill", "power loss", "partition", "isolated node", "pause", "leader transfer"];
/** A node joins in every n-th seed, so that groups split and move. */
const GROWS_EVERY = 2;

/** Runs two consumers under faults, while a client writes, deletes and undoes. */
export async function runSubscriptions({ seed, world, random, coverage, say }: SeedContext): Promise<number> {
  const flags = { expiry_interval_ms: "1000" };
  const cluster = new SimCluster({ seed, world, isSupervised: true, flags, blockRows: drawBlockRows(seed) });
  const during = <T>(work: Promise<T>): Promise<T> => cluster.runFor(work, RECOVERY_LIMIT_MS);
  watchLogs(cluster, ({ message, fields }) => {
    if (message === "compaction scheduled") coverage.add(`compaction: ${fields["reason"]}`);
  });
  await cluster.form();
  await untilNewestVersion(cluster, RECOVERY_LIMIT_MS);
  const process = cluster.addClientProcess();
  const { clock } = process;
  const opening = cluster.nodes.map(({ name }) => cluster.connect({ addresses: [clientAddress(name)] }, process));
  const sessions = (await during(Promise.all(opening))).map(({ session }) => session);
  const { session } = await during(cluster.connect());
  const writer = new Writer({ session, clock, random: random.fork(), coverage });
  await during(writer.prepare());

  const stop = new AbortController();
  const works: Promise<void>[] = [];
  const start = (work: Promise<void>): void => {
    work.catch(() => undefined); // its errors are handled below
    works.push(work);
  };
  const subscribe = async (name: string, rest: string): Promise<Consumer> => {
    await during(session.execute(`CREATE SUBSCRIPTION ${name} ON ${rest}`));
    const consumer = new Consumer({ name, sessions, clock, random: random.fork(), coverage });
    start(consumer.run(stop.signal));
    return consumer;
  };
  const whole = await subscribe("whole", "root.live.** FROM NOW");
  start(writer.run(stop.signal));
  await cluster.run(PHASE_MS / 2);
  const part = await subscribe("part", "root.live.*.*.b FROM START");
  const plan = { kinds: KINDS, meanGapMs: random.between(2000, 6000) };
  const nemesis = plainNemesis(cluster, random.fork(), joinCluster, { coverage, say, plan, isElastic: false });
  if (seed % GROWS_EVERY === 0) joinCluster(cluster.addNode(), { replace: false });
  await cluster.run(PHASE_MS / 2);
  nemesis.start();
  await cluster.run(2 * PHASE_MS);
  await recover(cluster, { nemesis, stop, work: Promise.all(works), coverage });

  await during(compare(whole, session, "SELECT ** FROM root.live", coverage));
  await during(compare(part, session, "SELECT b FROM root.live.*.*", coverage));
  const copied = new Set(whole.mirror.lines());
  const lost = writer.agedLines.find((line) => !copied.has(line));
  if (lost !== undefined) throw new Violation("expiry takes nothing from a consumer", `it lacks ${lost}`);
  coverage.add("group that has split", splitGroups(cluster));
  return coverage.get("point compared");
}

async function compare(consumer: Consumer, session: Session, sql: string, coverage: Coverage): Promise<void> {
  const lasting = (lines: readonly string[]): ReadonlySet<string> =>
    new Set(lines.filter((line) => !line.startsWith(AGED)));
  await consumer.catchUp();
  const stored = lasting(await selectLines(session, sql));
  const copied = lasting(consumer.mirror.lines());
  const [gap] = consumer.mirror.gaps;
  if (gap !== undefined)
    throw new Violation("these faults cause no gap", `${gap.cause} in ${gap.devices ?? "any device"}`);
  const [missing] = stored.difference(copied);
  const [extra] = copied.difference(stored);
  if (missing !== undefined || extra !== undefined)
    throw new Violation(
      "a consumer converges",
      `for ${sql}, it ${missing === undefined ? `still has ${extra}` : `lacks ${missing}`}`,
    );
  coverage.add("point compared", stored.size);
}
