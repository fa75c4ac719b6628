import { amount, SEED, SeededRandom } from "@ringtide/testkit/testing";
import { expect, it } from "vitest";
import { Plant, T } from "./plant.ts";

const TOPICS = amount(40, 600);
const MESSAGES = 8;
const FIRST_VALUE = 1_000_000;
const LOSSES = ["valueSkipped", "valueOverwritten", "skippedByRule", "TYPE_MISMATCH"];
const RULES = ["tags=id", "name=id value=a", "rows=rows name=id", "rows=rows time=ts", "numbers skip=b", "overwrite"];
/** The last three are not plausible, so they are values. */
const TIMES = [T, T, T / 1000, T + 250, '"2025-10-26T02:10:00"', '"2025-10-26T02:50:00"', "uptime", "uptime", "uptime"];

/** Makes payloads in which each value is a number or a blank text that no other value has, or is no value at all. */
class Device {
  /** How many values it has sent, of both kinds. */
  sent = 0;
  #blanks = 0;
  readonly #random: SeededRandom;
  readonly #topic: string;
  readonly #hasIds: boolean;

  constructor(random: SeededRandom, topic: string, rule: string) {
    this.#random = random;
    this.#topic = topic;
    this.#hasIds = rule.includes("=id");
  }

  payload(): string {
    const time = this.#random.pick([T, T + 250]);
    return this.#random.pick([
      () => this.#row(),
      () => this.#row(),
      () => `[${this.#some(4, () => this.#row())}]`,
      () => `{"rows":[${this.#some(20, () => this.#row())}]}`,
      () => this.#number(),
      () => `a=${this.#number()} b=${this.#number()}`,
      () => `${this.#topic}x a=${this.#number()} ${time}`,
      () =>
        `{"device":"root.mqtt.${this.#topic}.m","timestamp":${time},"measurements":["a"],"values":[${this.#scalar()}]}`,
    ])();
  }

  #some(max: number, make: () => string): string {
    return Array.from({ length: 1 + this.#random.below(max) }, make).join();
  }

  #number(): string {
    return String(FIRST_VALUE + this.sent++);
  }

  #scalar(): string {
    const number = this.#number();
    const value = this.#random.pick([number, number, number, `"${number}"`, `"#${number}"`, "nan", "null", '""']);
    return value === '""' ? `"${" ".repeat(this.#blanks++)}"` : value;
  }

  #row(): string {
    const random = this.#random;
    const members = [`"a":${this.#scalar()}`, `"c":${this.#number()}`];
    if (random.chance(0.5)) members.push(this.#some(2, () => `"b":${this.#scalar()}`));
    if (random.chance(0.1)) members.push(`"n":{"list":[${this.#some(20, () => this.#scalar())}]}`);
    if (this.#hasIds && random.chance(0.9)) members.push(`"id":"${random.pick(["x", "y z"])}"`);
    const time = random.pick(TIMES);
    if (random.chance(0.8)) members.push(`"time":${time === "uptime" ? this.#number() : time}`);
    return `{${members.join()}}`;
  }
}

it.each([
  ["without rules", [""]],
  ["with rules", RULES],
])(
  `each acknowledged value can be read, or is counted with its topic and reason, %s (seed ${SEED})`,
  async (_, rules) => {
    const random = new SeededRandom(SEED);
    const plant = await Plant.start(1, { time_zone: "Europe/Berlin" });
    const reasons = new Set<string>();
    for (let i = 0; i < TOPICS; i++) {
      const name = `t${i}`;
      const rule = random.pick(rules);
      if (rule !== "") await plant.addRule(`+/m ${rule}`);
      const device = new Device(random, name, rule);
      const payloads = Array.from({ length: MESSAGES }, () => device.payload());
      for (const payload of payloads) await plant.send(`${name}/m`, payload);
      const series = [await plant.values(name), await plant.values(`${name}x`)].flatMap((all) => Object.values(all));
      const numbers = series.flat().map((value) => Number(String(value).replace("#", "")));
      const blanks = series.flat().filter((value) => String(value).trim() === "");
      const readable = [
        ...blanks,
        ...numbers.filter((number) => number >= FIRST_VALUE && number < FIRST_VALUE + device.sent),
      ];
      const counts = plant.byTopic.get(`${name}/m`) ?? {};
      const lost = LOSSES.reduce((sum, reason) => sum + (counts[reason] ?? 0), 0);
      const input = [rule, ...payloads, JSON.stringify(counts)].join("\n");
      expect(new Set(readable).size, input).toBe(readable.length);
      expect(readable.length + lost, input).toBeGreaterThanOrEqual(device.sent);
      // A value of the wrong type may also count as overwriting, because its series refuses it only later.
      expect(readable.length + lost - (counts["TYPE_MISMATCH"] ?? 0), input).toBeLessThanOrEqual(device.sent);
      for (const reason of Object.keys(plant.said())) reasons.add(reason);
    }
    expect([...reasons]).toEqual(expect.arrayContaining(["valueOverwritten", "timeShifted", "TYPE_MISMATCH"]));
  },
);

it("a blank for a new series counts as overwriting only if it is stored", async () => {
  const plant = await Plant.start(1);
  const rows = (...values: unknown[]) => values.map((a) => ({ time: T + 250, a }));
  await plant.send("number", rows("", 1, "", 2));
  expect(await plant.values("number")).toEqual({ a: [2] });
  expect(plant.said()).toMatchObject({ valueSkipped: 2, valueOverwritten: 1 });
  await plant.send("text", rows("", "A7", ""));
  expect(await plant.values("text")).toEqual({ a: [""] });
  expect(plant.said()).toMatchObject({ valueSkipped: 1, valueOverwritten: 1 });
});
