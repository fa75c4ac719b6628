/* The kinds of deletions, each as a statement and as its meaning in the model. */
import { timeOf } from "./database.ts";
import type { History } from "./history.ts";
import { DAYS, type Deletion, type Device, deviceKey, type Point, seriesKey } from "./model.ts";

export interface DeletionStep extends Deletion {
  readonly language: "sql" | "influxql";
  readonly statement: string;
}

/** Chooses a deletion that removes the visible `point`, among others. Returns undefined if there is none of its kind. */
type Choice = (history: History, point: Point) => DeletionStep | undefined;

function isDeviceOf(point: Point): (device: Device) => boolean {
  return (device) => deviceKey(device) === deviceKey(point);
}

function rangeAround({ dice }: History, point: Point, unit = "") {
  const from = point.day - dice.below(4);
  const to = point.day + dice.below(3);
  return {
    text: `time >= ${timeOf(from)}${unit} AND time <= ${timeOf(to)}${unit}`,
    matches: ({ day }: Point): boolean => day >= from && day <= to,
  };
}

/** A condition on the tag in the path, or on the stored tag. `!=` is refused for a key that no series in `shared` has. */
function tagCondition({ dice, model }: History, point: Point, shared: "policy" | "measurement" = "policy") {
  const hasTags = model.stored.some((other) => other[shared] === point[shared] && model.lineOf(other) !== "");
  if (!hasTags || dice.chance(0.2))
    return { key: "host", test: `= '${point.host}'`, matches: ({ host }: Device): boolean => host === point.host };
  const isKept = model.lineOf(point) === "keep";
  return {
    key: "line",
    test: `${isKept ? "=" : "!="} 'keep'`,
    matches: (_: Device, line: string): boolean => (line === "keep") === isKept,
  };
}

export const DELETIONS: Readonly<Record<string, Choice>> = {
  "DELETE by time"(history, point) {
    const range = rangeAround(history, point);
    const field = history.dice.pick([point.field, "*"]);
    return {
      language: "sql",
      statement: `DELETE FROM ${history.database.devicePath(point)}.${field} WHERE ${range.text}`,
      scope: "points",
      matchesDevice: isDeviceOf(point),
      matchesPoint: (other) => range.matches(other) && (field === "*" || other.field === field),
    };
  },

  "DELETE by a list of times"({ dice, database }, { policy, day }) {
    const days = [day, dice.pick(DAYS), dice.pick(DAYS)];
    return {
      language: "sql",
      statement: `DELETE FROM ${database.policyPath(policy)} WHERE time IN (${days.map(timeOf).join(", ")})`,
      scope: "points",
      policies: [policy],
      matchesPoint: (other) => days.includes(other.day),
    };
  },

  "DELETE by value"({ dice, database, model }, point) {
    if (point.field === "state" || point.field === "large") return undefined;
    const field = dice.pick([point.field, "*"]);
    const days = model.visible
      .filter((other) => seriesKey(other) === seriesKey(point) && Number(other.value) >= Number(point.value))
      .map(({ day }) => day);
    return {
      language: "sql",
      statement: `DELETE FROM ${database.devicePath(point)}.${field} WHERE ${point.field} >= ${point.value}`,
      scope: "points",
      matchesDevice: isDeviceOf(point),
      matchesPoint: (other) => days.includes(other.day) && (field === "*" || other.field === field),
    };
  },

  "DELETE by tag"(history, point) {
    const range = rangeAround(history, point);
    const { key, test, matches } = tagCondition(history, point);
    return {
      language: "sql",
      statement: `DELETE FROM ${history.database.policyPath(point.policy)} WHERE TAGS(${key}) ${test} AND ${range.text}`,
      scope: "points",
      policies: [point.policy],
      matchesDevice: matches,
      matchesPoint: range.matches,
    };
  },

  "DELETE TIMESERIES"({ database, model }, point) {
    const hasOtherSeries = model.stored.filter(isDeviceOf(point)).some(({ field }) => field !== point.field);
    return {
      language: "sql",
      statement: `DELETE TIMESERIES ${database.devicePath(point)}.${hasOtherSeries ? point.field : "*"}`,
      scope: hasOtherSeries ? "series" : "devices",
      matchesDevice: isDeviceOf(point),
      matchesPoint: ({ field }) => !hasOtherSeries || field === point.field,
    };
  },

  "DELETE TIMESERIES by tag"(history, point) {
    const { key, test, matches } = tagCondition(history, point);
    return {
      language: "sql",
      statement: `DELETE TIMESERIES ${history.database.policyPath(point.policy)} WHERE TAGS(${key}) ${test}`,
      scope: "devices",
      policies: [point.policy],
      matchesDevice: matches,
    };
  },

  "InfluxQL's DELETE"(history, point) {
    const range = rangeAround(history, point, "ms");
    const { key, test, matches } = tagCondition(history, point);
    return {
      language: "influxql",
      statement: `DELETE WHERE ${key} ${test} AND ${range.text}`,
      scope: "points",
      matchesDevice: matches,
      matchesPoint: range.matches,
    };
  },

  "InfluxQL's DELETE at a truncated time"(_, point) {
    return {
      language: "influxql",
      statement: `DELETE FROM ${point.measurement} WHERE time = ${timeOf(point.day)}000500`,
      scope: "points",
      matchesDevice: ({ measurement }) => measurement === point.measurement,
      matchesPoint: ({ day }) => day === point.day,
    };
  },

  "deletion of a measurement"({ dice }, { measurement }) {
    const isDrop = dice.chance(0.4);
    const from = dice.pick([measurement, `/^${measurement}/`]);
    return {
      language: "influxql",
      statement: isDrop ? `DROP MEASUREMENT ${measurement}` : `DELETE FROM ${from}`,
      scope: isDrop ? "devices" : "points",
      matchesDevice: (device) => device.measurement === measurement,
    };
  },

  "DROP SERIES"(history, point) {
    const { key, test, matches } = tagCondition(history, point, "measurement");
    return {
      language: "influxql",
      statement: `DROP SERIES FROM ${point.measurement} WHERE ${key} ${test}`,
      scope: "devices",
      matchesDevice: (device, line) => device.measurement === point.measurement && matches(device, line),
    };
  },

  "drop of a policy"({ dice, database, model }, { policy }) {
    if (policy === model.defaultPolicy) return undefined;
    const language = dice.pick(["sql", "influxql"] as const);
    const statements = {
      sql: `DROP DATABASE ${database.policyPath(policy)}`,
      influxql: `DROP RETENTION POLICY "${policy}" ON ${database.name}`,
    };
    return { language, statement: statements[language], scope: "policies", policies: [policy] };
  },
};
