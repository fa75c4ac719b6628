/* Undoes overlapping deletions one by one, and compares the points with a replay that omits the undone ones. */

import type { Session } from "@ringtide/client";
import { hasCode } from "@ringtide/common";
import { EPOCH_MS } from "@ringtide/testkit";
import { amount, SeededRandom, seeds } from "@ringtide/testkit/testing";
import { beforeAll, expect, it } from "vitest";
import { backingUp } from "../../../test/support/backing-up.ts";

const HOUR_MS = 3_600_000;

type Cluster = Awaited<ReturnType<typeof backingUp>>;

let at: Cluster;
let root: Session;

beforeAll(async () => {
  at = await backingUp({ nodes: 1 });
  root = (await at.during(at.cluster.connect({}))).session;
});

async function run(sql: string, session = root): Promise<{ rows: string[]; notes: string }> {
  const result = await at.during(session.execute(sql));
  const rows = await at.during(result.toArray());
  return { rows: rows.map(({ values }) => values.join(" ")), notes: result.notes.join("\n") };
}

function undoIn(notes: string): string | undefined {
  return /UNDO DELETION \d+/.exec(notes)?.[0];
}

async function undoOf(sql: string, session = root): Promise<string> {
  return undoIn((await run(sql, session)).notes) ?? "none";
}

interface Point {
  readonly device: string;
  readonly measurement: string;
  readonly time: number;
  readonly value: number;
}

type Step = { readonly point: Point } | { readonly undo: string; readonly removes: (point: Point) => boolean };

function keyOf({ device, measurement, time }: Point): string {
  return `${device}.${measurement} ${time}`;
}

function replay(steps: readonly Step[]): readonly Point[] {
  const points = new Map<string, Point>();
  for (const step of steps) {
    if ("point" in step) points.set(keyOf(step.point), step.point);
    else for (const [key, point] of points) if (step.removes(point)) points.delete(key);
  }
  return Array.from(points.values());
}

async function pointsOf(database: string): Promise<readonly string[]> {
  const result = await at.during(root.execute(`SELECT ** FROM ${database}`));
  const rows = await at.during(result.toArray());
  return rows
    .flatMap(({ time, values }) =>
      values.flatMap((value, column) => (value === null ? [] : `${result.columns[column]?.name} ${time}=${value}`)),
    )
    .sort();
}

function randomDeletion(
  random: SeededRandom,
  database: string,
  visible: readonly Point[],
): readonly [sql: string, removes: (point: Point) => boolean] {
  const tag = random.below(2) === 0 ? "a" : "b";
  const device = `${database}.k:${tag}`;
  const from = random.below(8);
  const to = from + random.below(6);
  const isWithin = ({ time }: Point): boolean => time >= from && time <= to;
  const range = `time >= ${from} AND time <= ${to}`;
  switch (random.below(8)) {
    case 0:
      return [`DROP DATABASE ${database}`, () => true];
    case 1:
      return [`DELETE TIMESERIES ${device}.s`, (point) => point.device === device && point.measurement === "s"];
    case 2:
      return [`DELETE TIMESERIES ${database} WHERE TAGS(k) = '${tag}'`, (point) => point.device === device];
    case 3:
      return [
        `DELETE FROM ${database} WHERE time IN (${from}, ${to + 2})`,
        ({ time }) => time === from || time === to + 2,
      ];
    case 4: {
      const chosen = new Set(
        visible.filter(({ measurement, value }) => measurement === "s" && value % 2 === 0).map(keyOf),
      );
      return [`DELETE FROM ${database}.*.s WHERE s % 2 = 0`, (point) => chosen.has(keyOf(point))];
    }
    case 5:
      return [
        `DELETE FROM ${database} WHERE TAGS(k) = '${tag}' AND ${range}`,
        (point) => point.device === device && isWithin(point),
      ];
    case 6:
      return [`DELETE FROM ${database}.*.t WHERE ${range}`, (point) => point.measurement === "t" && isWithin(point)];
    default:
      return [`DELETE FROM ${database}.* WHERE ${range}`, isWithin];
  }
}

it.each(seeds(amount(8, 80)))("points are as if the undone deletions had never run (seed %i)", async (seed) => {
  const random = new SeededRandom(seed);
  const database = `root.m${seed}`;
  const history: string[] = [];
  let steps: Step[] = [];
  let value = 0;
  const write = async (times: readonly number[]): Promise<void> => {
    for (const device of [`${database}.k:a`, `${database}.k:b`]) {
      const rows = times.map((time) => [time, ++value, ++value + random.below(2)] as const);
      await run(`INSERT INTO ${device}(time, t, s) VALUES ${rows.map((row) => `(${row.join()})`).join()}`);
      for (const [time, t, s] of rows)
        steps.push(
          { point: { device, measurement: "t", time, value: t } },
          { point: { device, measurement: "s", time, value: s } },
        );
    }
    history.push(`write ${times.join()}`);
  };
  const remove = async (): Promise<void> => {
    const [sql, removes] = randomDeletion(random, database, replay(steps));
    const undo = await undoOf(sql).catch((error: unknown) => {
      if (hasCode(error, "PATH_NOT_FOUND", "STORAGE_GROUP_NOT_FOUND")) return "none";
      throw error;
    });
    if (undo !== "none") steps.push({ undo, removes });
    history.push(`${sql}: ${undo}`);
  };
  const undoable = (): string[] => steps.flatMap((step) => ("undo" in step ? step.undo : []));
  const undoOne = async (): Promise<void> => {
    const all = undoable();
    const undo = all[random.below(Math.max(1, all.length))];
    if (undo === undefined) return;
    await run(undo);
    steps = steps.filter((step) => !("undo" in step && step.undo === undo));
    history.push(undo);
  };

  await write([0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
  for (let count = 0; count < 14 || undoable().length > 0; count++) {
    const choice = count < 14 ? random.below(10) : 9;
    if (choice < 2) await write([random.below(5), 5 + random.below(5)]);
    else if (choice < 8) await remove();
    else await undoOne();
    const expected = replay(steps).map((point) => `${keyOf(point)}=${point.value}`);
    expect(await pointsOf(database), history.join("\n")).toEqual(expected.sort());
  }
});

const count = async (device: string): Promise<number> => (await run(`SELECT s FROM ${device}`)).rows.length;

/** The second deletion covers 60 of the 120 points of the first, and removes 60 more. */
async function deleteTwice(device: string): Promise<readonly [older: string, newer: string]> {
  const rows = Array.from({ length: 240 }, (_, time) => `(${time}, 1)`);
  await run(`INSERT INTO ${device}(time, s) VALUES ${rows.join()}`);
  return [
    await undoOf(`DELETE FROM ${device} WHERE time < 120`),
    await undoOf(`DELETE FROM ${device} WHERE time >= 60 AND time < 180`),
  ];
}

it("counts each point once, and lists the older deletion as unfinished until the newer one is undone", async () => {
  const [older, newer] = await deleteTwice("root.two.d");
  expect((await run(older)).rows).toEqual(["60 0 60 0 0 0"]);
  expect((await run("SHOW DELETIONS")).rows.at(-2)).toMatch(/available undone except/);
  expect((await run(newer)).rows).toEqual(["120 0 0 0 0 0"]);
  expect(await count("root.two.d")).toBe(240);
  for (const row of (await run("SHOW DELETIONS")).rows.slice(-2)) expect(row).toMatch(/ undone $/);
});

it.each([0, 5, 30])("restores all points if the two statements start %i ms apart", async (pauseMs) => {
  const other = (await at.during(at.cluster.connect({}))).session;
  const device = `root.both.d${pauseMs}`;
  const [older, newer] = await deleteTwice(device);
  await run("FLUSH");
  const first = root.execute(older).then((result) => result.toArray());
  await at.cluster.run(pauseMs);
  await at.during(Promise.all([first, other.execute(newer).then((result) => result.toArray())]));
  expect(await count(device)).toBe(240);
});

it.each([
  ["root.t1", "SET TTL TO root.t1 5h", 5],
  ["root.t2", "DROP DATABASE root.t2", 0],
  ["root.t3", "SET TTL TO root.t3 30h; SET TTL TO root.t3 10h", 10],
])("undoes a shortened TTL of %s and then %s", async (database, later, left) => {
  const rows = Array.from({ length: 20 }, (_, hours) => `(${EPOCH_MS - (hours + 0.5) * HOUR_MS}, 1)`);
  await at.sql(`CREATE DATABASE ${database} WITH TTL=30h`, `INSERT INTO ${database}.d(time, s) VALUES ${rows.join()}`);
  const older = await undoOf(`SET TTL TO ${database} 10h`);
  let newer = "";
  for (const sql of later.split(";")) newer = await undoOf(sql);
  await run(older);
  expect(await count(`${database}.*`)).toBe(left);
  await run(newer);
  expect(await count(`${database}.*`)).toBe(20);
});

it("keeps the older deletion for as long as the newer one can be undone", async () => {
  at = await backingUp({ nodes: 1, flags: { undo_hours: "1" } });
  root = (await at.during(at.cluster.connect({}))).session;
  await run("INSERT INTO root.late.d(time, s) VALUES (1, 1), (2, 2)");
  const older = await undoOf("DELETE FROM root.late.d");
  await at.cluster.run(10_000);
  await run("DELETE FROM root.late.d WHERE time = 2");
  await run(older);
  const [first, second] = at.cluster.node(0).node?.cluster.metaState.deletions.list ?? [];
  expect(first?.untilMs).toBeGreaterThanOrEqual(second?.untilMs ?? Number.NaN);
});
