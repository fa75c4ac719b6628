import { type Session, tabletFromArrays } from "@ringtide/client";
import type { TypeName } from "@ringtide/sql";
import { createStatements, templateStatements } from "./create-series.ts";
import { Dice } from "./dice.ts";
import { textOfDate } from "./expressions.ts";
import { type Cell, literal } from "./model.ts";
import type { FleetStage, FleetWrite } from "./random-fleets.ts";
import type { RandomSeries } from "./random-properties.ts";
import { type Piece, type RandomData, randomValue, STORAGE_GROUPS, typeNameOf } from "./random-series.ts";

export type Writer = Pick<Session, "execute" | "insert">;

const DAY_MS = 86_400_000n;

/**
 * Replaces the cluster's data with `data`, writing through random nodes. Rows arrive late and in any order. Some points
 * are first written with other values, some are deleted and rewritten, and some extra points are written and deleted.
 */
export async function writeSeries(dice: Dice, sessions: readonly Writer[], data: RandomData): Promise<void> {
  const execute = async (sql: string) => await dice.pick(sessions).execute(sql);
  await dropAll(dice, sessions);
  const ofDevices = [...Map.groupBy(data.series, ({ device }) => device)];
  for (const sql of templateStatements(data.series)) await execute(sql);
  // Statements for different devices run concurrently. Each device has its own generator, so a seed can be replayed.
  const plans = ofDevices.map(([device, series]) => ({ device, series, own: new Dice(dice.below(2 ** 31)) }));
  await Promise.all(
    plans.map(async ({ device, series, own }) => {
      for (const sql of createStatements(own, device, series)) await own.pick(sessions).execute(sql);
      for (const write of writesOf(own, device, series)) await write(own.pick(sessions));
    }),
  );
  for (const { storageGroup, from } of data.expired) await expire(dice, execute, data, { storageGroup, from });
  // After this query, every node knows the TTLs.
  for (const session of sessions) await rowsOf(session, "SHOW ALL TTL");
}

async function dropAll(dice: Dice, sessions: readonly Writer[]): Promise<void> {
  const known = (await rowsOf(dice.pick(sessions), "SHOW STORAGE GROUP")).flat();
  const old = STORAGE_GROUPS.filter((name) => known.includes(name));
  if (old.length > 0) await dice.pick(sessions).execute(`DELETE STORAGE GROUP ${old.join(", ")}`);
  for (const [name] of await rowsOf(dice.pick(sessions), "SHOW SCHEMA TEMPLATES"))
    await dice.pick(sessions).execute(`DROP SCHEMA TEMPLATE ${String(name)}`);
}

/** Replaces the cluster's data with that of a fleet's last stage. Its expired points are deleted. */
export async function writeFleet(
  dice: Dice,
  sessions: readonly Writer[],
  stages: readonly FleetStage[],
): Promise<void> {
  await dropAll(dice, sessions);
  for (const write of stages.flatMap(({ writes }) => writes)) {
    if (write.kind === "insert") await Promise.all(write.pieces.map((one) => insert(dice, one)(dice.pick(sessions))));
    else await Promise.all(statementsOf(dice, write).map((sqls) => executeAll(dice.pick(sessions), sqls)));
  }
  for (const { storageGroup, from } of stages.at(-1)?.data.expired ?? [])
    await dice.pick(sessions).execute(`DELETE FROM ${storageGroup}.** WHERE time < ${from}`);
}

/** Writes the rows as one INSERT or as one tablet. */
export async function writePiece(dice: Dice, session: Writer, piece: Piece): Promise<void> {
  await insert(dice, piece)(session);
}

/** Returns lists of statements that do not depend on each other. */
function statementsOf(dice: Dice, write: Exclude<FleetWrite, { kind: "insert" }>): readonly (readonly string[])[] {
  if (!("series" in write)) return [[write.kind === "flush" ? "FLUSH" : "FULL MERGE"]];
  const paths = write.series.map(({ device, measurement }) => `${device}.${measurement}`).join(", ");
  if (write.kind === "delete") return [[`DELETE FROM ${paths} WHERE time >= ${write.from} AND time <= ${write.to}`]];
  if (write.kind === "drop") return [[`DELETE TIMESERIES ${paths}`]];
  const devices = Map.groupBy(write.series, ({ device }) => device);
  return Array.from(devices, ([device, series]) => [...createStatements(dice, device, series)]);
}

async function executeAll(session: Writer, statements: readonly string[]): Promise<void> {
  for (const sql of statements) await session.execute(sql);
}

type Execute = (sql: string) => Promise<unknown>;

async function rowsOf(session: Writer, sql: string): Promise<readonly (readonly unknown[])[]> {
  return (await (await session.execute(sql)).toArray()).map(({ values }) => values);
}

type Write = (session: Writer) => Promise<unknown>;

/** Yields a sequence of writes that leaves exactly the device's points. */
function* writesOf(dice: Dice, device: string, series: readonly RandomSeries[]): Generator<Write> {
  const pieces = piecesOf(dice, device, series);
  for (const piece of pieces) {
    if (dice.chance(0.2)) yield inVain(dice, piece);
    if (dice.chance(0.3)) yield insert(dice, withOtherValues(dice, piece));
  }
  if (dice.chance(0.3)) yield async (session) => await session.execute("FLUSH");
  const late = dice.shuffled(pieces);
  for (const [at, piece] of late.entries()) {
    yield insert(dice, piece);
    if (!dice.chance(0.1)) continue;
    // A wildcard would also match the series of nested devices.
    const paths = series.map(({ measurement }) => `${device}.${measurement}`);
    yield async (session) => await session.execute(`DELETE FROM ${paths.join(", ")}`);
    for (const earlier of late.slice(0, at + 1)) yield insert(dice, earlier);
  }
}

/** Each point is in one of the pieces. */
function piecesOf(dice: Dice, device: string, series: readonly RandomSeries[]): readonly Piece[] {
  const groups = Map.groupBy(series, () => dice.below(3));
  return [...groups.values()].flatMap((some) => {
    const columns = some.map((one) => ({
      name: (dice.chance(0.5) ? one.alias : undefined) ?? one.measurement,
      type: typeNameOf(one),
    }));
    const values = some.map(({ points }) => new Map(points.map(({ time, value }) => [time, value])));
    const times = [...new Set(values.flatMap((one) => [...one.keys()]))].sort((a, b) => (a < b ? -1 : 1));
    const rows = times.map((time) => ({ time, cells: values.map((one): Cell => one.get(time) ?? null) }));
    const runs = Map.groupBy(rows, () => dice.below(2));
    return Array.from(runs.values(), (run): Piece => ({ device, columns, rows: run }));
  });
}

function withOtherValues(dice: Dice, piece: Piece): Piece {
  const rows = piece.rows.map(({ time, cells }) => ({
    time,
    cells: cells.map((cell, at) => (cell === null ? null : randomValue(dice, piece.columns[at]?.type ?? "TEXT"))),
  }));
  return { ...piece, rows };
}

function literalOf(type: TypeName | undefined, cell: Cell): string {
  if (cell !== null && type === "BLOB") return `X'${String(cell).slice(2)}'`;
  return literal(cell !== null && type === "DATE" ? textOfDate(Number(cell)) : cell);
}

function forClient(type: TypeName, cell: Cell): Cell | Uint8Array {
  if (cell !== null && type === "BLOB") return Buffer.from(String(cell).slice(2), "hex");
  return cell !== null && type === "DATE" ? textOfDate(Number(cell)) : cell;
}

function insert(dice: Dice, { device, columns, rows }: Piece): Write {
  if (dice.chance(0.5)) {
    const names = ["time", ...columns.map(({ name }) => name)];
    const values = rows.map(
      ({ time, cells }) =>
        `(${[String(time), ...cells.map((cell, at) => literalOf(columns[at]?.type, cell))].join(", ")})`,
    );
    return async (session) =>
      await session.execute(`INSERT INTO ${device}(${names.join(", ")}) VALUES ${values.join(", ")}`);
  }
  const tablet = tabletFromArrays({
    device,
    times: rows.map(({ time }) => time),
    columns: columns.map((column, at) => ({
      ...column,
      values: rows.map(({ cells }) => forClient(column.type, cells[at] ?? null)),
    })),
  });
  return async (session) => await session.insert(tablet);
}

/** Writes a row into each column of the piece, and deletes these columns again. */
function inVain(dice: Dice, { device, columns, rows }: Piece): Write {
  const time = (rows[0]?.time ?? 0n) - 1n;
  const row = { time, cells: columns.map(({ type }) => randomValue(dice, type)) };
  const write = insert(dice, { device, columns, rows: [row] });
  return async (session) => {
    await write(session);
    const paths = columns.map(({ name }) => `${device}.${name}`);
    await session.execute(`DELETE FROM ${paths.join(", ")} WHERE time = ${time}`);
  };
}

/**
 * Removes the points older than `from`. If all remaining points of the storage group are recent, also sets a TTL and
 * writes some points that have already expired.
 */
async function expire(
  dice: Dice,
  execute: Execute,
  { series }: RandomData,
  { storageGroup, from }: RandomData["expired"][number],
): Promise<void> {
  await execute(`DELETE FROM ${storageGroup}.** WHERE time < ${from}`);
  const isOfGroup = ({ device }: RandomSeries) => device.startsWith(`${storageGroup}.`);
  const oldest = BigInt(Date.now()) - DAY_MS;
  const own = series.filter(isOfGroup);
  if (own.some(({ points }) => points.some(({ time }) => time >= from && time < oldest + DAY_MS / 2n))) return;
  await execute(`SET TTL TO ${storageGroup} ${DAY_MS}`);
  for (const one of own) {
    const { device, measurement } = one;
    if (dice.chance(0.5)) continue;
    const time = oldest - BigInt(1000 * (1 + dice.below(100)));
    await execute(
      `INSERT INTO ${device}(time, ${measurement}) VALUES (${time}, ${literalOf(typeNameOf(one), randomValue(dice, typeNameOf(one)))})`,
    );
  }
}
