/* What the generator knows about the database of a sequence, and the names and conditions that it chooses from. */

import type { SeededRandom } from "@ringtide/testkit/testing";
import { identifier, patternFor, quoted, some, weighted } from "../words.ts";
import { DB } from "./steps.ts";

export const POLICIES = ["autogen", "raw", "one.year", "long term"];
/** One name is a prefix of another, which a deletion must not confuse. */
export const MEASUREMENTS = ["cpu", "cpu2", "disk.io"];
/** The paths of some series are prefixes of others. */
export const TAG_SETS = ["", ",host=a", ",host=b", ",dc=x", ",dc=x,host=a", ",dc=y,host=b", ",dc=x,host=c.1\\ é"];
const TAG_VALUES: Readonly<Record<string, readonly string[]>> = { host: ["a", "b", "c.1 é"], dc: ["x", "y"] };

/** Points have few different times, so that they overwrite each other and lie on the bounds of conditions. */
export const SLOTS = 12;
export const SLOT_S = 600;

export interface Policy {
  expires: boolean;
  /** Whether it was sent points beyond its duration. Ringtide would show them if the duration became infinite. */
  hasExpiredPoints: boolean;
  readonly measurements: Set<string>;
}

export interface Source {
  readonly text: string;
  /** The parameter `rp` that the text relies on. */
  readonly policy: string | undefined;
  readonly measurements: readonly string[];
}

export class Scene {
  readonly random: SeededRandom;
  readonly startS: number;
  readonly policies = new Map<string, Policy>();
  /** The times of the written points. */
  readonly timesS: number[] = [];
  /** Measurements in which several series can have the same time. The order of such points is unspecified. */
  readonly withEqualTimes = new Set<string>();
  defaultPolicy = "autogen";
  hasOtherDatabase = false;

  constructor(random: SeededRandom, startS: number) {
    this.random = random;
    this.startS = startS;
  }

  addPolicy(name: string, expires: boolean): void {
    this.policies.set(name, { expires, hasExpiredPoints: false, measurements: new Set() });
  }

  name(name: string): string {
    return identifier(this.random, name);
  }

  /** Returns the clause with a leading space, or nothing. */
  optional(probability: number, clause: string): string {
    return this.random.chance(probability) ? ` ${clause}` : "";
  }

  policy(): string {
    return this.random.pick([...this.policies.keys()]);
  }

  /** Prefers a measurement that has been written. */
  measurement(policy = this.#writtenPolicy()): string {
    const written = [...(this.policies.get(policy)?.measurements ?? [])];
    return this.random.pick(written.length > 0 && this.random.chance(0.95) ? written : MEASUREMENTS);
  }

  /** Returns what follows FROM in a deletion or in SHOW. */
  measurements(): string {
    return weighted(
      this.random,
      [6, () => this.name(this.measurement())],
      [2, () => this.random.pick(["/cpu/", "/^cpu$/", "/.*/", "/\\./"])],
      [
        1,
        () =>
          some(this.random, MEASUREMENTS, 2)
            .map((name) => this.name(name))
            .join(", "),
      ],
    );
  }

  /** Returns one of the ways to name a policy before a measurement. */
  prefix(policy: string): string {
    if (policy === this.defaultPolicy && this.random.chance(0.7)) return this.random.pick(["", "", `${DB}..`]);
    return `${this.random.pick(["", `${DB}.`])}${this.name(policy)}.`;
  }

  source(isPattern: boolean): Source {
    const policy = this.#writtenPolicy();
    const measurement = this.measurement(policy);
    const name = isPattern ? "/.*/" : this.name(measurement);
    const measurements = isPattern ? [...(this.policies.get(policy)?.measurements ?? [])] : [measurement];
    if (this.random.chance(0.1)) return { text: name, policy, measurements };
    return { text: this.prefix(policy) + name, policy: undefined, measurements };
  }

  tagCondition(): string {
    const { random } = this;
    const key = random.pick(["host", "host", "dc"]);
    const values = TAG_VALUES[key] ?? [];
    return weighted(
      random,
      [6, () => `${this.name(key)} = ${quoted(random.pick(values))}`],
      [2, () => `${key} ${random.pick(["!=", "<>"])} ${quoted(random.pick(values))}`],
      [1, () => `${key} ${random.pick(["=", "!="])} ''`],
      [2, () => `${key} ${random.pick(["=~", "=~", "!~"])} ${patternFor(random, values)}`],
      [0.3, () => `absent ${random.pick(["=", "!="])} 'a'`],
      [2, () => `(${this.tagCondition()} ${random.pick(["AND", "OR"])} ${this.tagCondition()})`],
    );
  }

  timeCondition(): string {
    const { random } = this;
    const [low = 0, high = 0] = [0, 1].map(() => random.pick([this.startS, ...this.timesS])).sort((a, b) => a - b);
    const after = `time ${random.pick([">", ">="])} ${this.#time(low)}`;
    const before = `time ${random.pick(["<", "<="])} ${this.#time(high)}`;
    return weighted(
      random,
      [8, () => random.pick([after, before, `${after} AND ${before}`])],
      // These bounds are finer than the precision of the cluster.
      [1, () => `time ${random.pick(["<", "<=", ">", ">=", "="])} ${low}s ${random.pick(["+", "-"])} 1u`],
      [1, () => `time = ${this.#time(low)}`],
      [1, () => `time ${random.pick(["<", ">"])} now() - ${random.pick(["1h", "20d"])}`],
    );
  }

  /** Returns a range of whole hours, in which no window is partial. */
  wholeRange(): string {
    return `time >= ${this.#time(this.startS)} AND time < ${this.#time(this.startS + SLOTS * SLOT_S)}`;
  }

  /** Returns a WHERE clause that has each kind of condition with the given probability. */
  where(onTags: number, onTime: number, ...others: string[]): string {
    const conditions = [...others];
    if (this.random.chance(onTags)) conditions.push(this.tagCondition());
    if (this.random.chance(onTime)) conditions.push(this.timeCondition());
    return conditions.length === 0 ? "" : ` WHERE ${conditions.join(" AND ")}`;
  }

  #writtenPolicy(): string {
    const written = [...this.policies].filter(([, { measurements }]) => measurements.size > 0);
    return written.length > 0 && this.random.chance(0.95) ? this.random.pick(written)[0] : this.policy();
  }

  #time(timeS: number): string {
    const iso = quoted(new Date(timeS * 1000).toISOString());
    return this.random.pick([`${timeS}s`, `${timeS}s`, iso, iso, `${timeS}000000000`]);
  }
}
