/* Random queries on the tables of data.ts, of which some can be pushed down and some must not be. */
import type { SeededRandom } from "@ringtide/testkit/testing";
import { randomTimeMs, ZONES } from "./data.ts";

export class RandomQuery {
  readonly values: string[] = [];
  readonly sql: string;
  readonly #random: SeededRandom;

  constructor(random: SeededRandom) {
    this.#random = random;
    const from = `FROM ${this.#source()} ${this.#join()}`;
    const names = / v\b/.test(from) ? ["p", "p", "v"] : ["p"];
    const conditions = this.#several(0, 2, () => this.#condition(random.pick(names)));
    const rows = `${from}${conditions.length > 0 ? ` WHERE ${conditions.join(" AND ")}` : ""}`;
    const tags = ["p.pump", "p.site", "p._device", "upper(p.site)", from.includes("assets a") ? "a.maker" : "p.pump"];
    const keys = [...new Set(this.#several(0, 2, () => (random.chance(0.6) ? this.#bucket() : random.pick(tags))))];
    const grouped = (): string => {
      const groups = keys.length === 0 ? "" : ` GROUP BY ${random.chance(0.1) ? `ROLLUP (${keys})` : keys}`;
      const having = random.chance(0.1) ? " HAVING count(p.heat) > 1" : "";
      return `SELECT ${[...keys, ...this.#several(1, 3, () => this.#aggregate())]} ${rows}${groups}${having}`;
    };
    this.sql = this.#oneOf(
      ...Array.from({ length: 6 }, () => grouped),
      () => `SELECT DISTINCT ${[...keys, "p.site"]} ${rows}`,
      () =>
        `SELECT DISTINCT ON (p.site) p.time, p._device, p.flow, p.state ${rows} ORDER BY p.site, p.time DESC, p._device`,
      () => `SELECT p.time, p._device, p.flow, p.state ${rows} ORDER BY p.time DESC NULLS LAST, p._device LIMIT 1`,
      () => `SELECT p.pump, max(p.time)${this.#oneOf("", ", min(p.time)", ", count(*)")} ${rows} GROUP BY 1`,
      () => `SELECT p.time, p.pump, ${names.at(-1)}.flow ${rows}`,
    );
  }

  #oneOf(...choices: (string | (() => string))[]): string {
    const choice = this.#random.pick(choices);
    return typeof choice === "string" ? choice : choice();
  }

  #several(least: number, most: number, make: () => string): string[] {
    return Array.from({ length: least + this.#random.below(most - least + 1) }, make);
  }

  #value(text: string): string {
    return this.#random.chance(0.2) ? `$${this.values.push(text)}` : `'${text}'`;
  }

  #time(): string {
    const text = new Date(randomTimeMs(this.#random)).toISOString();
    return this.#oneOf(
      () => this.#value(text),
      () => this.#value(text.replace("Z", "500Z")),
      `timestamptz '${text}' - interval '1 hour'`,
      `timestamp '${text.slice(0, 10)} 12:00'`,
      `date '${text.slice(0, 10)}'`,
    );
  }

  #source(): string {
    if (this.#random.chance(0.8)) return "plant.pumps p";
    const rest = "_device, flow, heat, total, state";
    const query = this.#oneOf(
      () => `SELECT * FROM plant.pumps q WHERE ${this.#condition("q")}`,
      "WITH c AS (SELECT * FROM plant.pumps) SELECT * FROM c",
      "WITH c AS (SELECT * FROM plant.pumps) SELECT * FROM c WHERE pump = 'p1' UNION ALL SELECT * FROM c",
      "SELECT * FROM plant.pumps ORDER BY time, _device LIMIT 300",
      "SELECT DISTINCT ON (time) * FROM plant.pumps ORDER BY time, _device",
      `SELECT time, pump AS site, site AS pump, starts, ${rest} FROM plant.pumps`,
      `SELECT time + interval '1 hour' AS time, pump, site, starts, ${rest} FROM plant.pumps`,
      `SELECT time, pump, site, rank() OVER (ORDER BY time) AS starts, ${rest} FROM plant.pumps`,
    );
    return `(${query}) p`;
  }

  #join(): string {
    if (this.#random.chance(0.55)) return "";
    return `${this.#oneOf("INNER", "INNER", "LEFT", "RIGHT", "FULL")} JOIN ${this.#oneOf(
      "files.assets a USING (pump)",
      () => `files.assets a ON a.pump = p.pump AND ${this.#oneOf("a.pump = 'p1'", () => this.#condition("p"))}`,
      "plant.valves v USING (time, pump)",
      () => `plant.valves v ON v.time = p.time AND ${this.#condition(this.#oneOf("p", "v"))}`,
      () => `plant.valves v ON v.site = p.pump AND ${this.#condition("v")}`,
      "(SELECT pump AS top, max(heat) FROM plant.pumps GROUP BY 1 ORDER BY 2, 1 LIMIT 2) t ON p.pump = top",
    )}`;
  }

  #condition(table: string): string {
    const tag = `${table}.${this.#oneOf("pump", "site")}`;
    const text = (): string => this.#value(this.#oneOf("p1", "p2", "north", "north", "south", ""));
    const operator = this.#oneOf("<", "<=", ">", ">=", "<", "<=", ">", ">=", "=", "<>");
    return this.#oneOf(
      () => `${table}.time ${operator} ${this.#time()}`,
      () => `${this.#time()} ${operator} ${table}.time`,
      () => `${table}.time ${this.#oneOf("", "", "NOT")} BETWEEN ${this.#time()} AND ${this.#time()}`,
      () => `${table}.time::date ${operator} '${new Date(randomTimeMs(this.#random)).toISOString().slice(0, 10)}'`,
      () => `date_trunc('${this.#oneOf("hour", "month", "year")}', ${table}.time) ${operator} ${this.#time()}`,
      () => `${tag} ${this.#oneOf("=", "=", "<>", ">", "IS DISTINCT FROM")} ${text()}`,
      () => `${tag} ${this.#oneOf("IN", "IN", "NOT IN")} (${this.#several(1, 7, text)})`,
      () => `(${this.#condition(table)} ${this.#oneOf("OR", "OR", "AND", "OR NOT")} ${this.#condition(table)})`,
      () => `(${this.#condition(table)} OR ${tag} IS NULL)`,
      `${table}._device IN ('root.plant.pumps', 'root.plant.pumps.pump:p3', 'root.plant.valves.pump:p3', 'x')`,
      `${table}.${this.#oneOf("time < now()", "flow > 10", "state = 'on'")}`,
    );
  }

  #bucket(): string {
    const unit = this.#oneOf("second", "minute", "hour", "hour", "day", "day", "week", "month", "year");
    const zone = this.#random.pick(Object.keys(ZONES));
    const seconds = this.#oneOf("10", "300", "420", "3600", "86400");
    return this.#oneOf(
      `date_trunc('${unit}', p.time)`,
      `date_trunc('${unit}', p.time, '${zone}')`,
      `date_trunc('${unit}', p.time AT TIME ZONE '${zone}')`,
      `date_trunc('${unit}', p.time + interval '${this.#oneOf("10 minutes", "24 hours")}')`,
      `date_bin('${seconds} seconds', p.time${this.#oneOf("", "::timestamp")}, '2001-01-01 00:${this.#oneOf("00", "10")}')`,
      "p.time::date",
      `extract(${this.#oneOf(unit, "dow")} FROM p.time)`,
      `floor(extract(epoch FROM p.time) / ${seconds}) * ${seconds}`,
      `floor(extract(${this.#oneOf("minute", "second")} FROM p.time) / ${this.#oneOf("5", "7", "30")})`,
    );
  }

  #aggregate(): string {
    const numeric = `${this.#oneOf("count", "sum", "avg", "min", "max")}(p.${this.#oneOf("flow", "heat", "starts")})`;
    return this.#oneOf(
      ...Array.from({ length: 5 }, () => numeric),
      `count(${this.#oneOf("*", "*", "1", "p.time", "p.state", "DISTINCT p.pump")})`,
      `${this.#oneOf("sum", "min", "max")}(p.total)`,
      () => `${this.#oneOf(numeric, "count(*)")} FILTER (WHERE ${this.#condition("p")})`,
      this.#oneOf("max(p.state)", "min(p.site)", "max(p.time)", "count(p.site)", "sum(DISTINCT p.starts)", "sum(1)"),
    );
  }
}
