/* Random sequences of writes, changes of policies, deletions, INTO statements and reads. */

import { SeededRandom } from "@ringtide/testkit/testing";
import { some, weighted } from "../words.ts";
import { finalReads, into, intoOtherDatabase, read } from "./queries.ts";
import { MEASUREMENTS, POLICIES, Scene, SLOT_S, SLOTS, TAG_SETS } from "./scene.ts";
import { DB, type Step, writeOf } from "./steps.ts";

export interface Sequence {
  readonly name: string;
  readonly steps: readonly Step[];
}

const HOUR_S = 3600;
const WEEK_S = 168 * HOUR_S;
const FIRST_MONDAY_S = 96 * HOUR_S;
/** The points are at most two weeks old, so that none of these durations makes them expire. */
const FINITE_DURATIONS = ["30d", "720h", "8w", "52w", "1000h30m"];
/** A time in 2001, which is beyond all of them. */
const EXPIRED_S = 1_000_000_000;

export const isExpired = (line: string): boolean => line.endsWith(` ${EXPIRED_S}`);

function write(scene: Scene): Step[] {
  const { random } = scene;
  const name = scene.policy();
  const policy = scene.policies.get(name);
  const measurements = some(random, MEASUREMENTS, 2);
  const lines = Array.from({ length: 2 + random.below(12) }, () => {
    const measurement = random.pick(measurements);
    const series = random.below(TAG_SETS.length);
    const timeS = scene.startS + random.below(SLOTS) * SLOT_S + series;
    const v = `v=${(random.below(4000) - 1000) / 4}`;
    const n = `n=${random.below(100) - 20}i`;
    const others = `s="${random.pick(["up", "down", ""])}",ok=${random.chance(0.5)}`;
    policy?.measurements.add(measurement);
    scene.timesS.push(timeS);
    return `${measurement}${TAG_SETS[series]} ${random.pick([v, n, `${v},${n}`, `${v},${n}`, `${v},${n},${others}`])} ${timeS}`;
  });
  if (policy?.expires === true && random.chance(0.1)) {
    lines.push(random.pick(lines).replace(/\d+$/, String(EXPIRED_S)));
    policy.hasExpiredPoints = true;
  }
  return [writeOf(lines, name === scene.defaultPolicy && random.chance(0.7) ? undefined : name)];
}

const duration = ({ random }: Scene, expires: boolean): string =>
  `DURATION ${random.pick(expires ? FINITE_DURATIONS : ["INF", "0s"])}`;

const shardDuration = ({ random }: Scene): string => `SHARD DURATION ${random.pick(["1d", "1w", "12h", "30m", "0s"])}`;

function createDatabase(scene: Scene): Step {
  const { random } = scene;
  const expires = random.chance(0.3);
  const name = random.chance(0.3) ? random.pick(POLICIES) : undefined;
  const options = [
    scene.optional(expires ? 1 : 0.1, duration(scene, expires)),
    scene.optional(0.1, "REPLICATION 1"),
    scene.optional(0.1, shardDuration(scene)),
    name === undefined ? "" : ` NAME ${scene.name(name)}`,
  ].join("");
  scene.policies.clear();
  scene.defaultPolicy = name ?? "autogen";
  scene.addPolicy(scene.defaultPolicy, expires);
  return { text: `CREATE DATABASE ${DB}${options && ` WITH${options}`}` };
}

/** If the policy exists, the statement conflicts with it or changes nothing. */
function createPolicy(scene: Scene): Step[] {
  const { random } = scene;
  const name = random.pick(POLICIES);
  const expires = random.chance(0.6);
  const isDefault = random.chance(0.3);
  if (!scene.policies.has(name)) {
    scene.addPolicy(name, expires);
    if (isDefault) scene.defaultPolicy = name;
  }
  const options = `${duration(scene, expires)} REPLICATION ${random.pick([1, 1, 1, 3])}${scene.optional(0.2, shardDuration(scene))}`;
  const step = {
    text: `CREATE RETENTION POLICY ${scene.name(name)} ON ${DB} ${options}${isDefault ? " DEFAULT" : ""}`,
  };
  return random.chance(0.1) ? [step, step] : [step];
}

function alterPolicy(scene: Scene): Step[] {
  const { random } = scene;
  const name = random.chance(0.9) ? scene.policy() : random.pick(POLICIES);
  const policy = scene.policies.get(name);
  const expires = policy?.hasExpiredPoints === true || random.chance(0.7);
  const newDuration = duration(scene, expires);
  const options = some(
    random,
    [newDuration, newDuration, "DEFAULT", "DEFAULT", "REPLICATION 2", shardDuration(scene)],
    2,
  );
  if (policy !== undefined && options.includes(newDuration)) policy.expires = expires;
  if (policy !== undefined && options.includes("DEFAULT")) scene.defaultPolicy = name;
  return [{ text: `ALTER RETENTION POLICY ${scene.name(name)} ON ${DB} ${options.join(" ")}` }];
}

function dropPolicy(scene: Scene): Step[] {
  const name = scene.random.chance(0.8) ? scene.policy() : scene.random.pick(POLICIES);
  const steps = [{ text: `DROP RETENTION POLICY ${scene.name(name)} ON ${DB}` }, read(scene)];
  scene.policies.delete(name);
  return scene.policies.size > 0 ? steps : [...steps, ...createPolicy(scene), ...write(scene)];
}

function dropDatabase(scene: Scene): Step[] {
  return [{ text: `DROP DATABASE ${DB}` }, read(scene), createDatabase(scene), ...write(scene)];
}

function deletion(scene: Scene): Step[] {
  const text = weighted(
    scene.random,
    [5, () => `DELETE FROM ${scene.measurements()}${scene.where(0.6, 0.7)}`],
    [1, () => `DELETE${scene.where(0.5, 1)}`],
    [0.3, () => `DELETE${scene.where(0.5, 0.5, `_name = '${scene.measurement()}'`)}`],
    [0.5, () => `DELETE${scene.where(1, 0)}`],
    [2, () => `DROP SERIES FROM ${scene.measurements()}${scene.where(0.8, 0)}`],
    [1, () => `DROP SERIES${scene.where(1, 0)}`],
    [1.5, () => `DROP MEASUREMENT ${scene.name(scene.measurement())}`],
  );
  return [{ text, policy: scene.random.chance(0.1) ? scene.policy() : undefined }];
}

/** Returns a statement that must change nothing. Most of them fail. */
function withoutEffect(scene: Scene): Step[] {
  const policy = scene.name(scene.policy());
  const measurement = scene.name(scene.measurement());
  const text = scene.random.pick([
    `CREATE DATABASE ${DB}`,
    `CREATE DATABASE ${DB} WITH DURATION 99d NAME ${policy}`,
    `CREATE RETENTION POLICY short ON ${DB} DURATION 59m REPLICATION 1`,
    `CREATE RETENTION POLICY short ON ${DB} DURATION 1d REPLICATION 1 SHARD DURATION 2d DEFAULT`,
    `CREATE RETENTION POLICY raw ON ${DB}_absent DURATION 1d REPLICATION 1`,
    `ALTER RETENTION POLICY ${policy} ON ${DB} DURATION 1m DEFAULT`,
    `ALTER RETENTION POLICY ${policy} ON ${DB} DURATION 2h SHARD DURATION 1d`,
    `DROP RETENTION POLICY ${policy} ON ${DB}_absent`,
    `DROP DATABASE ${DB}_absent`,
    "DROP MEASUREMENT absent",
    `DROP SERIES FROM ${measurement} WHERE ${scene.timeCondition()}`,
    `DROP SERIES FROM ${policy}.${measurement}`,
    `DELETE FROM ${DB}.${policy}.${measurement}`,
    `DELETE FROM ${measurement} WHERE v > 10000`,
    `SELECT absent INTO ${policy}.rollup FROM ${policy}.${measurement}`,
  ]);
  return [{ text }];
}

function randomSteps(random: SeededRandom, mondayS: number): Step[] {
  // InfluxDB's shards begin on Monday, so the points of some sequences are in two shards.
  const scene = new Scene(random, mondayS + (random.chance(0.2) ? -HOUR_S : 2 * HOUR_S));
  const steps = [createDatabase(scene), ...(random.chance(0.5) ? createPolicy(scene) : []), ...write(scene)];
  for (let changes = 4 + random.below(7); changes > 0; changes--) {
    const change = weighted(
      random,
      [5, () => write(scene)],
      [5, () => deletion(scene)],
      [4, () => into(scene)],
      [0.3, () => intoOtherDatabase(scene)],
      [1.5, () => createPolicy(scene)],
      [1.5, () => alterPolicy(scene)],
      [0.7, () => dropPolicy(scene)],
      [0.2, () => dropDatabase(scene)],
      [1, () => withoutEffect(scene)],
    );
    steps.push(...change);
    if (random.chance(0.6)) steps.push(read(scene));
  }
  return [...steps, ...finalReads(scene)];
}

/** Each sequence has its own seed. Its times move by whole weeks with the date, because durations count from now. */
export function randomSequences(firstSeed: number, count: number): Sequence[] {
  const weeks = Math.floor((Date.now() / 1000 - FIRST_MONDAY_S) / WEEK_S);
  const mondayS = FIRST_MONDAY_S + (weeks - 1) * WEEK_S;
  return Array.from({ length: count }, (_, index) => ({
    name: `seed ${firstSeed + index}`,
    steps: randomSteps(new SeededRandom(firstSeed + index), mondayS),
  }));
}
