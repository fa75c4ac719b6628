/**
 * Measures the cost of passwords and TLS for tablets, single rows and queries, by alternating between a cluster with
 * both and a cluster with neither.
 */
import { execFileSync } from "node:child_process";
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { type ConnectOptions, connect, type Session, tabletFromArrays } from "@ringtide/client";
import { closedLoop } from "../support/closed-loop.ts";
import { range, short } from "../support/figures.ts";
import { makeRunDirectory } from "../support/run-directory.ts";
import { benchArguments, openTarget } from "../support/target.ts";
import { type Pair, runBoth } from "../support/turns.ts";

const TURNS = 3;
const WARM_UP_MS = 3000;
const COLUMNS = 10;
const TABLET_ROWS = 1000;
const USER = { user: "bench", password: "a long password" };

const args = benchArguments();
if (args.connect !== undefined) throw new Error("this benchmark must start its own clusters: omit --connect");
const measureMs = Number(args.seconds) * 1000;

/** A closed-loop workload with `outstanding` operations in flight. */
interface Load {
  readonly name: string;
  readonly outstanding: number;
  readonly put: (session: Session, number: number) => Promise<unknown>;
}

function columnsOf(rows: number) {
  return Array.from({ length: COLUMNS }, (_, c) => ({
    name: `s${c}`,
    type: "DOUBLE" as const,
    values: Float64Array.from({ length: rows }, () => Math.round(Math.random() * 1000) / 10),
  }));
}

/** Generated once, to keep the client's CPU usage low. */
const VALUES = { tablet: columnsOf(TABLET_ROWS), row: columnsOf(1) };

function insert(session: Session, device: string, from: number, columns: typeof VALUES.row) {
  const rows = columns[0]?.values.length ?? 0;
  const times = Float64Array.from({ length: rows }, (_, i) => from * rows + i);
  return session.insert(tabletFromArrays({ device, times, columns }));
}

const LOADS: readonly Load[] = [
  {
    name: "tablets of 10,000 points",
    outstanding: 8,
    put: (session, n) => insert(session, `root.tablets.d${n % 8}`, n, VALUES.tablet),
  },
  {
    name: "single rows, one client",
    outstanding: 1,
    put: (session, n) => insert(session, "root.rows.d", n, VALUES.row),
  },
  {
    name: "single rows, 16 clients",
    outstanding: 16,
    put: (session, n) => insert(session, `root.rows.e${n % 16}`, n, VALUES.row),
  },
  {
    name: "queries for 10,000 values",
    outstanding: 4,
    put: async (session, n) => {
      const sql = `SELECT * FROM root.read.d WHERE time >= ${(n % 90) * 1000} AND time < ${(n % 90) * 1000 + 1000}`;
      for await (const { rows } of (await session.execute(sql)).batches()) void rows;
    },
  },
];

/** Writes the query data, and returns the session for the workloads. */
async function prepare(options: ConnectOptions): Promise<Session> {
  const session = await connect(options);
  for (let part = 0; part < 100; part++) await insert(session, "root.read.d", part, VALUES.tablet);
  return session;
}

async function secured(): Promise<{ readonly session: Session; readonly end: () => Promise<void> }> {
  const certificates = makeRunDirectory(args.dir);
  execFileSync(join(import.meta.dirname, "../../sbin/certs.sh"), ["--out", certificates, "127.0.0.1"]);
  const file = (name: string) => join(certificates, name);
  const set = [
    ...args.set,
    "tls=required",
    `tls_certificate=${file("127.0.0.1.crt")}`,
    `tls_key=${file("127.0.0.1.key")}`,
    `tls_authorities=${file("ca.crt")}`,
  ];
  process.env["RINGTIDE_TLS_CA"] = file("ca.crt"); // for the readiness check of the cluster launcher
  const target = await openTarget({ ...args, set });
  const options = { addresses: target.addresses, tls: { authorities: readFileSync(file("ca.crt"), "utf8") } };
  const root = await connect(options);
  await root.execute(`CREATE USER ${USER.user} '${USER.password}'`);
  await root.execute(`GRANT USER ${USER.user} PRIVILEGES INSERT_TIMESERIES, READ_TIMESERIES ON root`);
  await root.execute("ALTER USER root SET PASSWORD 'another one'");
  await root.close();
  const end = async () => {
    await target.end();
    rmSync(certificates, { recursive: true });
  };
  return { session: await prepare({ ...options, ...USER }), end };
}

const plainTarget = await openTarget(args);
let closed: Awaited<ReturnType<typeof secured>> | undefined;
try {
  closed = await secured();
  const { session } = closed;
  const plain = await prepare({ addresses: plainTarget.addresses });
  const figures: Record<string, object> = {};
  console.log("operations/s; ratios are min / median / max over the rounds\n");
  for (const { name, outstanding, put } of LOADS) {
    let next = 0;
    const run = async (session: Session) =>
      (
        await closedLoop({
          outstanding,
          warmUpMs: WARM_UP_MS,
          measureMs,
          put: async () => void (await put(session, next++)),
        })
      ).perSecond;
    const turns: Pair<number>[] = []; // "ours" is the cluster with passwords and TLS
    for (let turn = 0; turn < TURNS; turn++) turns.push(await runBoth(turn, { ours: session, theirs: plain }, run));
    const ratio = range(turns.map(({ ours, theirs }) => ours / theirs));
    const [without, with_] = [range(turns.map(({ theirs }) => theirs)), range(turns.map(({ ours }) => ours))];
    figures[name] = { plain: without, secured: with_, ratio };
    const ratios = [ratio.min, ratio.median, ratio.max].map(short).join(" / ");
    console.log(`${name.padEnd(26)} plain ${without.median}, secured ${with_.median}; ratio ${ratios}`);
  }
  if (args.json) console.log(JSON.stringify({ ...plainTarget.header, ...figures }));
  await plain.close();
  await session.close();
} finally {
  await plainTarget.end();
  await closed?.end();
}
