/** Measures creation rate, memory, listing latency and node restart time with a million series. */
import { parseArgs } from "node:util";
import { connect, type Session, tabletFromArrays } from "@ringtide/client";
import { flushEveryReplica } from "../support/checkpoint.ts";
import { printTable, round, spread } from "../support/figures.ts";
import { rotated } from "../support/load.ts";
import { restart } from "../support/restart.ts";
import { openTarget } from "../support/target.ts";
import { diskBytes, loadAverage, rssMb } from "../support/usage.ts";

const SERIES_A_DEVICE = 10;
const CONNECTIONS = 4;
const IN_FLIGHT = 2;
const TOGETHER = 100;
const SITES = 100;
const LISTINGS = 20;

const { values: flags } = parseArgs({
  options: {
    dir: { type: "string", default: ".bench" },
    json: { type: "boolean", default: false },
    devices: { type: "string", default: "100000" },
    set: { type: "string", multiple: true, default: [] },
  },
});
const devices = Number(flags.devices);
const names = Array.from({ length: SERIES_A_DEVICE }, (_, i) => `s${i}`);

/** Creates the series by writing one row per device, 100 devices per request. Returns the rate in series/s. */
async function create(addresses: readonly string[]): Promise<number> {
  const sessions = await Promise.all(
    Array.from({ length: CONNECTIONS }, (_, i) => connect({ addresses: rotated(addresses, i) })),
  );
  const columns = names.map((name, i) => ({ name, type: "DOUBLE" as const, values: [i] }));
  let next = 0;
  const work = async (session: Session) => {
    for (let from = next; from < devices; from = next) {
      next += TOGETHER;
      const some = Array.from({ length: Math.min(TOGETHER, devices - from) }, (_, i) => from + i);
      await session.insert(
        some.map((device) =>
          tabletFromArrays({ device: `root.schema.site${device % SITES}.d${device}`, times: [1], columns }),
        ),
      );
    }
  };
  const startedMs = performance.now();
  await Promise.all(sessions.flatMap((session) => Array.from({ length: IN_FLIGHT }, () => work(session))));
  const seconds = (performance.now() - startedMs) / 1000;
  await Promise.all(sessions.map((session) => session.close()));
  return Math.round((devices * SERIES_A_DEVICE) / seconds);
}

async function rowsOf(session: Session, sql: string): Promise<unknown[]> {
  return (await session.execute(sql)).toArray();
}

/** Returns the median latency of a statement, which must return `rows` rows. */
async function list(session: Session, sql: string, rows: number) {
  const samples: number[] = [];
  for (let i = 0; i < LISTINGS; i++) {
    const startedMs = performance.now();
    const found = await rowsOf(session, sql);
    samples.push(performance.now() - startedMs);
    if (found.length !== rows) throw new Error(`${sql}: ${found.length} rows, expected ${rows}`);
  }
  return spread(samples).medianMs;
}

const target = await openTarget(flags);
try {
  const seriesPerSecond = await create(target.addresses);
  const afterCreating = target.nodes.map(({ pid }) => rssMb(pid));
  await flushEveryReplica(target.addresses);
  const session = await connect({ addresses: target.addresses });
  const listMs = {
    showTimeseries: await list(session, "SHOW TIMESERIES root.schema LIMIT 10", 10),
    showDevices: await list(session, "SHOW DEVICES root.schema LIMIT 10", 10),
    oneDevice: await list(session, "SHOW TIMESERIES root.schema.site7.d7", SERIES_A_DEVICE),
  };
  const startedMs = performance.now();
  const [count] = (await rowsOf(session, "COUNT TIMESERIES root.schema")) as { values: readonly unknown[] }[];
  const countMs = round(performance.now() - startedMs);
  if (Number(count?.values[0]) !== devices * SERIES_A_DEVICE)
    throw new Error(`wrong series count: ${count?.values[0]}`);
  await session.close();
  const nodeBytes = target.nodes[0] === undefined ? 0 : diskBytes(target.nodes[0].dataDirectory);
  const restarted = await restart(target);
  const figures = {
    series: devices * SERIES_A_DEVICE,
    seriesPerSecond,
    rssMb: afterCreating,
    listMs,
    countMs,
    nodeBytes,
    restarted,
  };
  printTable([
    ["creation, series/s", String(seriesPerSecond)],
    ["memory per node", `${afterCreating.join(", ")} MiB`],
    ["SHOW TIMESERIES, SHOW DEVICES (LIMIT 10), one device", `${Object.values(listMs).join(", ")} ms`],
    ["COUNT TIMESERIES", `${countMs} ms`],
    ["disk usage per node", `${round(nodeBytes / 1e6)} MB`],
    ["restart after kill -9", `${restarted.seconds} s, using ${restarted.rssMb} MiB`],
    ["machine load at the end", loadAverage()],
  ]);
  if (flags.json) console.log(JSON.stringify({ ...target.header, ...figures }));
} finally {
  await target.end();
}
