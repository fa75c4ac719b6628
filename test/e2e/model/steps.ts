/* The random steps of a history. Each runs statements, and applies their meaning to the model. */
import { expect } from "vitest";
import { checkOmittedPolicies, checkSql } from "./checks.ts";
import { POLICIES, recordsOf, timeOf, ttlOf } from "./database.ts";
import { DELETIONS, type DeletionStep } from "./deletions.ts";
import type { History, Undoable } from "./history.ts";
import { AUTOGEN, DAYS, type Device, type Point, seriesKey } from "./model.ts";

/** Returns whether it had an effect. */
type Step = (history: History) => Promise<boolean>;

function randomDevice({ dice, model }: History): Device {
  const policy = dice.chance(0.6) ? model.defaultPolicy : dice.pick(model.policies).name;
  return { policy, measurement: dice.pick(["m", "m", "n"]), host: dice.pick(["a", "b"]) };
}

async function writeLines(history: History): Promise<boolean> {
  const { dice, model } = history;
  const { policy } = randomDevice(history);
  const hasFractions = dice.chance(0.3);
  const lines: string[] = [];
  for (const day of DAYS.filter((day) => model.isVisible({ policy, day }))) {
    const row = { ...randomDevice(history), policy, day };
    const w = dice.below(20);
    const literals = {
      w: hasFractions && dice.chance(0.5) ? `${w}.5` : `${w}i`,
      ...(dice.chance(0.3) && { state: `"s${dice.below(20)}"` }),
      ...(dice.chance(0.15) && { large: `${2n ** 53n + BigInt(2 * w + 1)}i` }),
    };
    const fields = Object.entries(literals);
    for (const [field, literal] of fields) model.write({ ...row, field, value: literal.replace(/"|i$/g, "") });
    // The cluster truncates the nanoseconds.
    const time = `${timeOf(day)}${dice.pick(["000000", "000500"])}`;
    lines.push(`${row.measurement},host=${row.host} ${fields.map((pair) => pair.join("=")).join()} ${time}`);
  }
  await history.writeLines(lines, policy === model.defaultPolicy ? undefined : policy);
  return true;
}

async function insert(history: History, point: Point): Promise<void> {
  const device = history.database.devicePath(point);
  await history.sql(`INSERT INTO ${device}(time, ${point.field}) VALUES (${timeOf(point.day)}, ${point.value})`);
  history.model.write(point);
}

/** A series is declared only once. After a drop, INSERT creates it again as DOUBLE. Its points may have expired. */
async function writeDeclared(history: History): Promise<boolean> {
  const { dice, database, declared } = history;
  const { field, type, value } = dice.pick([
    { field: "int32", type: "INT32", value: `${dice.below(20)}` },
    { field: "float32", type: "FLOAT", value: `${dice.below(20)}.25` },
  ]);
  const point = { ...randomDevice(history), field, value, day: dice.pick(DAYS) };
  if (!declared.has(seriesKey(point)))
    await history.sql(`CREATE TIMESERIES ${database.devicePath(point)}.${field} ${type}`);
  declared.add(seriesKey(point));
  await insert(history, point);
  return true;
}

/** Alters a series, and writes a value that only the new type can hold. */
async function widen(history: History): Promise<boolean> {
  const { dice, model, database } = history;
  const [point] = dice.shuffled(model.stored.filter(({ field }) => field !== "state" && field !== "large"));
  if (point === undefined) return false;
  const path = `${database.devicePath(point)}.${point.field}`;
  const [series] = await recordsOf(database.session, `SHOW TIMESERIES ${path}`);
  const hasType = (type: string): boolean => Object.values(series ?? {}).includes(type);
  const type = dice.chance(0.5) && hasType("INT32") ? "INT64" : "DOUBLE";
  await history.sql(`ALTER TIMESERIES ${path} SET DATA TYPE ${type}`);
  await insert(history, { ...point, day: dice.pick(DAYS), value: type === "INT64" ? "3000000000" : "16777217.5" });
  return !hasType("DOUBLE");
}

async function retag(history: History): Promise<boolean> {
  const { dice, model, database } = history;
  const [device] = dice.shuffled(model.stored);
  if (device === undefined) return false;
  const line = dice.pick(["keep", "keep", "scrap", "scrap", ""]);
  const change = line === "" ? "DROP TAGS(line)" : `UPSERT TAGS(line='${line}')`;
  await history.sql(`ALTER DEVICE ${database.devicePath(device)} ${change}`);
  model.tag(device, line);
  return true;
}

async function createPolicy(history: History): Promise<boolean> {
  const { dice, model, database } = history;
  const name = dice.shuffled(POLICIES).find((name) => model.policies.every((policy) => policy.name !== name));
  if (name === undefined) return false;
  const statement = `CREATE RETENTION POLICY "${name}" ON ${database.name} DURATION INF REPLICATION 1`;
  model.createPolicy(name);
  if (dice.chance(0.5)) await makeDefault(history, name, statement);
  else await history.influxql(statement);
  return true;
}

async function changeDefault(history: History): Promise<boolean> {
  const { dice, model, database } = history;
  const policy = dice.shuffled(model.policies).find(({ name }) => name !== model.defaultPolicy);
  if (policy === undefined) return false;
  await makeDefault(history, policy.name, `ALTER RETENTION POLICY "${policy.name}" ON ${database.name}`);
  return true;
}

/** A continuous query on the former default gets no more points, so the statement must name it. */
async function makeDefault(history: History, policy: string, statement: string): Promise<void> {
  const { model, database } = history;
  const query = `starved_${database.name}`;
  const select = `SELECT w INTO root.${query}.::(w) FROM ${database.policyPath(model.defaultPolicy)}.**`;
  await history.sql(`CREATE CQ ${query} RESAMPLE EVERY 1d BOUNDARY ${timeOf(30)} BEGIN ${select} END`);
  const notes = await history.influxql(`${statement} DEFAULT`);
  expect(notes, "the notes on a new default").toContain(query);
  await history.sql(`DROP CQ ${query}`);
  model.defaultPolicy = policy;
}

async function setTtl(history: History): Promise<boolean> {
  const { dice, model, database } = history;
  const policy = dice.pick(model.policies);
  const firstDay = dice.pick([0, 1, 2, 3]);
  const ttl = ttlOf(firstDay);
  const notes = dice.chance(0.5)
    ? await history.sql(`SET TTL TO ${database.policyPath(policy.name)} ${ttl}`)
    : await history.influxql(
        `ALTER RETENTION POLICY "${policy.name}" ON ${database.name} DURATION ${ttl} SHARD DURATION 1h`,
      );
  const before = model.visible.length;
  if (firstDay > policy.firstDay && dice.chance(0.25)) {
    await history.sql(`UNDO DELETION ${numbersIn(notes)}`);
    history.coverage.add("undone TTL changes");
  } else policy.firstDay = firstDay;
  return model.visible.length !== before;
}

function numbersIn(notes: string): string {
  const numbers = /UNDO DELETION (\d+(?:(?:, | TO )\d+)*)/.exec(notes)?.[1];
  if (numbers === undefined) throw new Error("the statement does not say how to undo it");
  return numbers;
}

async function runDeletion(history: History, deletion: DeletionStep): Promise<boolean> {
  const notes = await history[deletion.language](deletion.statement);
  if (deletion.statement.includes(`${history.database.policyPath(AUTOGEN)} WHERE`))
    checkOmittedPolicies(history, notes);
  const removed = history.model.delete(deletion);
  for (const copy of history.copies.values()) copy.delete(deletion, removed);
  history.undoable.push({ deletion, numbers: numbersIn(notes) });
  return removed.length > 0;
}

async function runUndo(history: History, chosen: readonly Undoable[]): Promise<boolean> {
  const { model } = history;
  const named = [...history.unfinished, ...chosen];
  const before = model.stored.length;
  const notes = await history.sql(`UNDO DELETION ${named.map(({ numbers }) => numbers).join(", ")}`);
  for (const { deletion } of chosen) model.undo(deletion);
  history.undoable = history.undoable.filter((one) => !chosen.includes(one));
  history.unfinished = notes.includes("later deletions still apply") ? named : [];
  if (history.unfinished.length > 0) history.coverage.add("undo below a later deletion");
  history.isFailureReported = notes.includes("former and current tags");
  await checkSql(history);
  history.isFailureReported = false;
  return model.stored.length > before;
}

async function undo(history: History): Promise<boolean> {
  const chosen = history.dice.shuffled(history.undoable).slice(0, history.dice.pick([1, 1, 2, 3]));
  return chosen.length > 0 && (await runUndo(history, chosen));
}

export async function createDatabase(history: History): Promise<void> {
  await history.influxql(`CREATE DATABASE ${history.database.name}`);
  history.model.createPolicy(AUTOGEN);
  history.model.defaultPolicy = AUTOGEN;
  await writeLines(history);
}

async function dropDatabase(history: History): Promise<boolean> {
  const statement = `DROP DATABASE ${history.database.name}`;
  // The statement is one numbered deletion for each policy that exists.
  const policies = history.model.policies.map(({ name }) => name);
  const hadEffect = await runDeletion(history, { language: "influxql", statement, scope: "policies", policies });
  if (history.dice.chance(0.5)) await createDatabase(history);
  else await runUndo(history, history.undoable.slice(-1));
  return hadEffect;
}

const STEPS: readonly { readonly name: string; readonly weight: number; readonly run: Step }[] = [
  { name: "line protocol", weight: 16, run: writeLines },
  { name: "INSERT", weight: 10, run: writeDeclared },
  { name: "widening", weight: 5, run: widen },
  { name: "retagging", weight: 8, run: retag },
  { name: "new policy", weight: 5, run: createPolicy },
  { name: "new default", weight: 3, run: changeDefault },
  { name: "TTL", weight: 6, run: setTtl },
  { name: "undo", weight: 11, run: undo },
  { name: "DROP DATABASE", weight: 1, run: dropDatabase },
  ...Object.entries(DELETIONS).map(([name, choose]) => ({
    name,
    weight: 2,
    async run(history: History): Promise<boolean> {
      const [point] = history.dice.shuffled(history.model.visible);
      const deletion = point && choose(history, point);
      return deletion !== undefined && (await runDeletion(history, deletion));
    },
  })),
];

export const STEP_NAMES = STEPS.map(({ name }) => name);
const WEIGHTED_STEPS = STEPS.flatMap((step) => Array.from({ length: step.weight }, () => step));

export async function runRandomStep(history: History): Promise<void> {
  const { name, run } = history.dice.pick(WEIGHTED_STEPS);
  if (await run(history)) history.coverage.add(name);
}
