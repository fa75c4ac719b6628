import type { SeededRandom } from "@ringtide/testkit/testing";
import { DAY_MS, HOUR_MS, MINUTE_MS, type Period } from "./data.ts";
import { isNumeric, type Shape } from "./schema.ts";
import { identifier, patternFor, quoted, weighted } from "./words.ts";

/** Returns the name of a tag. It has a cast if a field has the same name, and sometimes without need. */
export function tagName(random: SeededRandom, { fields }: Shape, key: string): string {
  const needsCast = fields.some(({ name }) => name === key);
  return identifier(random, key) + (needsCast || random.chance(0.15) ? "::tag" : "");
}

export function tagCondition(random: SeededRandom, shape: Shape): string {
  const tags = Object.entries(shape.tags);
  const [key, values] = tags.length === 0 || random.chance(0.02) ? ["absent", ["x"]] : random.pick(tags);
  const name = tagName(random, shape, key);
  const value = quoted(random.pick(values));
  return weighted(
    random,
    [30, () => `${name} = ${value}`],
    [30, () => `${name} =~ ${patternFor(random, values)}`],
    [10, () => `${name} ${random.pick(["!=", "<>"])} ${value}`],
    [6, () => `${name} !~ ${patternFor(random, values)}`],
    [5, () => `${name} ${random.pick(["=", "!="])} ''`],
    [2, () => `${value} = ${name}`],
    [1, () => `${name} ${random.pick([`> ${value}`, `<= ${value}`, "= 'nobody'", "= 1", `= "nobody"`])}`],
  );
}

function fieldCondition(random: SeededRandom, { fields }: Shape): string {
  const field = random.pick(fields);
  const name = identifier(random, field.name) + (random.chance(0.1) ? random.pick(["::field", `::${field.type}`]) : "");
  const sample = random.pick(field.samples);
  if (random.chance(0.03)) return random.pick([`${name} = 'text'`, `${name} != 1`, "absent > 0", `${name} =~ /1/`]);
  if (field.type === "boolean") return `${name} ${random.pick(["=", "=", "!="])} ${sample}`;
  if (field.type === "string")
    return random.chance(0.6)
      ? `${name} ${random.pick(["=", "=", "!="])} ${quoted(sample)}`
      : `${name} ${random.pick(["=~", "=~", "!~"])} ${patternFor(random, field.samples)}`;
  const order = random.pick([">", ">", "<", ">=", "<="]);
  const other = identifier(random, random.pick(fields.filter(isNumeric)).name);
  return weighted(
    random,
    [12, () => `${name} ${order} ${sample}`],
    [field.isDistinct ? 1 : 6, () => `${name} ${random.pick(["=", "!=", "<>"])} ${sample}`],
    [1, () => `${sample} ${order} ${name}`],
    [1, () => `${name} ${order} ${other}`],
    [2, () => `${name} ${random.pick(["* 2", "/ 2", "+ 1", "% 7", `- ${other}`])} ${order} ${sample}`],
    [1, () => `${random.pick(["abs", "floor", "round"])}(${name}) ${order} ${sample}`],
  );
}

/** Returns a condition on tags, fields or both, which AND can join to others. */
export function condition(random: SeededRandom, shape: Shape): string {
  const tag = (): string => tagCondition(random, shape);
  const field = (): string => fieldCondition(random, shape);
  return weighted(
    random,
    [55, tag],
    [8, () => `(${tag()})`],
    [18, field],
    [8, () => `(${tag()} OR ${tag()})`],
    [4, () => `(${tag()} OR ${field()})`],
    [3, () => `(${field()} or ${field()})`],
    [3, () => `(${tag()} AND ${field()} OR ${tag()})`],
    [1, () => random.pick(["true", "1 = 1", "1 > 2", "'a' = 'a'"])],
  );
}

function instant(random: SeededRandom, ms: number): string {
  const iso = (shiftMs = 0): string => new Date(ms + shiftMs).toISOString().replace(".000", "");
  return weighted(
    random,
    [10, () => `${ms}ms`],
    [6, () => `'${iso()}'`],
    [2, () => `${ms}000000`],
    [ms % 1000 === 0 ? 2 : 0, () => `${ms / 1000}s`],
    [2, () => `'${iso().replace("T", " ").replace("Z", "")}'`],
    [ms % DAY_MS === 0 ? 8 : 0, () => `'${iso().slice(0, 10)}'`],
    [1, () => `'${iso(2 * HOUR_MS).replace("Z", "+02:00")}'`],
    [1, () => `'${iso(90 * MINUTE_MS)}' - 1h30m`],
    [1, () => `${ms - MINUTE_MS}ms + 60s`],
    [0.5, () => `${ms}${random.pick(["000u", "000µ", "000000ns", "500u"])}`],
  );
}

export interface Range {
  /** Undefined if the range is open on that side. */
  readonly lower: string | undefined;
  readonly upper: string | undefined;
  /** An estimate of the length that windows would cover. */
  readonly lengthMs: number;
}

function bound(random: SeededRandom, side: ">" | "<", time: string): string {
  const equal = random.chance(side === ">" ? 0.7 : 0.5) ? "=" : "";
  if (random.chance(0.03)) return `${time} ${side === ">" ? "<" : ">"}${equal} time`;
  return `${random.chance(0.05) ? '"time"' : "time"} ${side}${equal} ${time}`;
}

function recentRange(random: SeededRandom): Range {
  const hours = random.pick([1, 6, 12, 24, 48]);
  const lower = `now() - ${hours % 24 === 0 ? `${hours / 24}d` : `${hours}h`}`;
  const upper = random.chance(0.4) ? undefined : random.pick(["now()", "now() - 5m", "now() + 2h"]);
  return { lower: bound(random, ">", lower), upper: upper && bound(random, "<", upper), lengthMs: hours * HOUR_MS };
}

/** Returns bounds near the period. Half of them are round, and so fall on points and on the edges of windows. */
export function timeRange(random: SeededRandom, period: Period | undefined): Range {
  if (period === undefined) return recentRange(random);
  const periodMs = period.toMs - period.fromMs;
  const gridMs = random.pick(periodMs > DAY_MS ? [1, 1, HOUR_MS, DAY_MS] : [1, 1, 2 * MINUTE_MS, 10 * MINUTE_MS]);
  const at = (share: number): number => Math.round((period.fromMs + share * periodMs) / gridMs) * gridMs;
  const start = random.between(-0.15, 0.7);
  const [fromMs, toMs] = [at(start), at(start + random.between(0.1, 1.15 - start))];
  const [lower, upper] = [bound(random, ">", instant(random, fromMs)), bound(random, "<", instant(random, toMs))];
  // A constant, so that a seed gives the same statements on every day.
  const untilNowMs = 1000 * DAY_MS;
  return weighted<Range>(
    random,
    [80, () => ({ lower, upper, lengthMs: toMs - fromMs })],
    [6, () => ({ lower: undefined, upper, lengthMs: periodMs })],
    [5, () => ({ lower, upper: undefined, lengthMs: untilNowMs })],
    [6, () => ({ lower: undefined, upper: undefined, lengthMs: untilNowMs })],
    [1, () => ({ lower: `${lower} AND time > ${fromMs - HOUR_MS}ms`, upper, lengthMs: toMs - fromMs })],
    [1, () => ({ lower: `time = ${instant(random, fromMs)}`, upper, lengthMs: periodMs })],
    [0.5, () => ({ lower: `time > ${toMs + 1}ms`, upper, lengthMs: periodMs })],
  );
}
