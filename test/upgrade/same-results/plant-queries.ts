/* Queries on a random plant: held values, value groups and subqueries, by device, level and tag. */
import type { Dice } from "@ringtide/testkit/sql-model/dice";
import { ALL_TIME } from "@ringtide/testkit/sql-model/held/held-query";
import { PLANT, type Plant, randomTime } from "@ringtide/testkit/sql-model/held/random-plant";
import { heldSql, randomHeldQuery } from "@ringtide/testkit/sql-model/held/random-queries";

const AGGREGATES = ["count", "sum", "avg", "min", "max", "last", "median", "increase", "time_weighted_avg", "integral"];

export function randomPlantQuery(dice: Dice, plant: Plant): string {
  // The release's windows reach until now, and only long ones are the same in all requests.
  if (dice.chance(0.03)) return `SELECT count(power) FROM ${PLANT}.** GROUP BY time(1000d)`;
  if (dice.chance(0.5)) return composedQuery(dice, plant);
  for (;;) {
    const query = randomHeldQuery(dice, plant);
    // Without an upper bound, the result depends on the node's clock.
    if (query.range.to !== ALL_TIME.to) return heldSql(plant, query);
  }
}

/** Combines clauses at random, so the release refuses some of these queries. */
function composedQuery(dice: Dice, plant: Plant): string {
  const range = `time >= ${randomTime(dice, plant, -10, 40)} AND time < ${randomTime(dice, plant, 60, 110)}`;
  const span = (units: bigint): string => `${units * plant.unit}ms`;
  const groupBy = (...keys: readonly string[]): string => {
    const present = keys.filter((key) => key !== "");
    return present.length === 0 ? "" : `GROUP BY ${present.join(", ")}`;
  };
  const [from, key = "", alignment = ""] = dice.pick([
    [plant.machines[0]?.device],
    [`${PLANT}.**`, "", "ALIGN BY DEVICE"],
    [`${PLANT}.**`, "", "ALIGN BY TAGS(line)"],
    [`${PLANT}.**`, "TAGS(line)"],
    [`${PLANT}.**`, "LEVEL = 1"],
  ]);
  const source = `FROM ${from} WHERE ${range}${dice.pick(["", "", " AND power > 0", " AND locf(state) != 'idle'"])}`;
  const aggregate = `${dice.pick(AGGREGATES)}(${dice.pick(["power", "kwh"])})`;
  // Across a clock change, `time_shift` moves days onto each other, but not windows of 10 hours.
  const interval = plant.zone !== "UTC" && dice.chance(0.8) ? "1d" : span(10n);
  const windows = `time(${interval})`;
  const fill = dice.pick(["", "", "FILL(previous)", "FILL(0)"]);
  if (dice.chance(0.2)) {
    const groups = dice.pick(["state", `${windows}, state`, "EPISODE(state)"]);
    return `SELECT state, ${aggregate} ${source} ${groupBy(groups, key)} ${alignment}`;
  }
  const item = dice.pick([
    aggregate,
    aggregate,
    `${aggregate} * 2`,
    `lag(${aggregate}, 1)`,
    `time_shift(${aggregate}, ${interval})`,
    "avg(power * 2)",
    `count_if(power > 5${dice.pick(["", ", 2"])})`,
  ]);
  const inner =
    key === "" && dice.chance(0.4)
      ? `SELECT ${dice.pick(["kwh", "locf(power)", "difference(kwh)"])} AS v, temp AS w ${source} ${alignment}`
      : `SELECT ${item} AS v, max(kwh) AS w ${source} ${groupBy(windows, key)} ${fill} ${alignment}`;
  if (dice.chance(0.2)) return inner;
  const result = `FROM (${inner}) WHERE ${range}${dice.pick(["", "", " AND v > 1", " AND w > 1"])}`;
  if (dice.chance(0.35)) return `SELECT ${dice.pick(["*", "v - w", "locf(v), w", "difference(v)"])} ${result}`;
  return `SELECT ${dice.pick(AGGREGATES)}(v) ${result} ${groupBy(dice.pick(["", `time(${span(20n)})`]))} ${dice.pick(["", alignment])}`;
}
