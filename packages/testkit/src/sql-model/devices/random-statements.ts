import type { Dice } from "../dice.ts";
import { LAST_TIME, type Machines, STATES, SUN } from "./random-machines.ts";

/** A SELECT over several machines. `@` precedes each relative name. */
export interface DevicesStatement {
  readonly items: readonly string[];
  readonly from: string;
  /** What replaces `@`: nothing, or the wildcard for the machine if FROM ends above it. */
  readonly wildcard: "" | "*.";
  /** The machines that the statement selects from. */
  readonly devices: readonly string[];
  /** WHERE, GROUP BY, HAVING and FILL. */
  readonly clauses: string;
  readonly isAggregated: boolean;
  readonly isDescending: boolean;
  readonly page: { readonly limit: number; readonly offset: number } | undefined;
}

const NUMBERS = ["@temp", "@temp", "@kw", "@kw", "@motor.rpm"];
const PLAIN_AGGREGATES = ["count", "sum", "avg", "min", "max", "first", "last", "max_time", "median", "var_pop"];

/** Draws the parts of one statement. */
class Terms {
  readonly #dice: Dice;
  /** The share of series that are inside locf. */
  readonly #locfShare: number;

  constructor(dice: Dice, locfShare: number) {
    this.#dice = dice;
    this.#locfShare = locfShare;
  }

  #oneOf(...choices: readonly (() => string)[]): string {
    return this.#dice.pick(choices)();
  }

  #name(): string {
    return this.#dice.pick(NUMBERS);
  }

  #held(name: string): string {
    return this.#dice.chance(this.#locfShare) ? `locf(${name}${this.#dice.pick(["", "", ", 3ms"])})` : name;
  }

  #operand(): string {
    return this.#held(this.#name());
  }

  #comparison(): string {
    return `${this.#dice.pick([">", ">", "<", "<=", "!="])} ${2 + this.#dice.below(5)}`;
  }

  /** A number that depends on one row. */
  number(): string {
    return this.#oneOf(
      () => this.#operand(),
      () => `${this.#operand()} ${this.#dice.pick(["+", "-", "*"])} ${this.#operand()}`,
      () => `${this.#operand()} * 2 + 1`,
      () => `abs(${this.#operand()} - ${this.#operand()})`,
      () => `coalesce(${this.#operand()}, ${this.#dice.pick([this.#operand(), "0"])})`,
      () => `CASE WHEN ${this.test()} THEN ${this.#operand()} ELSE 1 END`,
    );
  }

  /** A number that depends on several rows. */
  change(): string {
    return this.#oneOf(
      () => `${this.#dice.pick(["difference", "diff", "lag", "cumulative_sum"])}(${this.#name()})`,
      () => `difference(${this.#name()} + ${this.#name()})`,
      () => `${this.#name()} - lag(${this.#name()})`,
    );
  }

  test(): string {
    return this.#oneOf(
      () => `${this.#operand()} ${this.#comparison()}`,
      () => `${this.#operand()} ${this.#comparison()}`,
      () => `${this.#held("@temp")} ${this.#dice.pick([">", "<="])} ${this.#held("@kw")}`,
      () => `${this.#held("@state")} ${this.#dice.pick(["=", "!=", "!="])} '${this.#dice.pick(STATES)}'`,
      () => `${this.#held("@ready")} = true`,
      () => `${this.#operand()} ${this.#dice.pick(["IS NULL", "IS NOT NULL", "BETWEEN 2 AND 8", "NOT IN (1, 2)"])}`,
    );
  }

  /** Only WHERE takes full paths. */
  condition(): string {
    return this.#oneOf(
      () => `${this.#operand()} ${this.#dice.pick([">", "<="])} ${this.#held(SUN)}`,
      () => this.test(),
      () => this.test(),
      () => `(${this.test()} ${this.#dice.pick(["AND", "OR", "OR"])} ${this.test()})`,
      () => `NOT (${this.test()})`,
      () => `${this.number()} ${this.#comparison()}`,
      () => `(${this.test()} ${this.#dice.pick(["AND", "OR"])} ${this.#held(SUN)} ${this.#comparison()})`,
    );
  }

  rowItem(): string {
    return this.#oneOf(
      () => this.#held(this.#dice.pick([...NUMBERS, "@state", "@ready"])),
      () => this.#operand(),
      () => this.number(),
      () => this.number(),
      () => this.change(),
      () => this.test(),
    );
  }

  plainAggregate(): string {
    return `${this.#dice.pick(PLAIN_AGGREGATES)}(${this.#name()})`;
  }

  /** `isByLevel` leaves out the aggregates that LEVEL does not take. */
  aggregate(isByLevel: boolean): string {
    const dice = this.#dice;
    const points = new Terms(dice, 0);
    if (dice.chance(this.#locfShare)) return points.heldAggregate();
    return this.#oneOf(
      () => this.plainAggregate(),
      () => this.plainAggregate(),
      () => `${dice.pick(PLAIN_AGGREGATES)}(${points.number()})`,
      () => `${this.plainAggregate()} ${dice.pick(["+", "-", "*"])} ${this.plainAggregate()}`,
      () => `${dice.pick(["sum", "max", "count"])}(${this.change()})`,
      () => `count_if(${points.test()}${dice.pick(["", ", 2"])})`,
      () => (isByLevel ? `integral(${this.#name()})` : `${dice.pick(["max_by", "min_by", "corr"])}(@temp, @kw)`),
    );
  }

  heldAggregate(): string {
    const dice = this.#dice;
    const age = dice.pick(["", "", ", 4ms"]);
    return this.#oneOf(
      () => `time_weighted_avg(${dice.pick([this.#name(), "@temp * @kw"])}${age})`,
      () => `duration_if(${this.test()}${age})`,
      () => `duration(${this.#name()}${age})`,
      () => `${dice.pick(["increase", "increase", "consumption"])}(@kwh)`,
      () => `${dice.pick(["max", "last", "avg", "integral"])}(locf(${this.#name()}))`,
    );
  }

  having(): string {
    const test = (): string => `${this.plainAggregate()} ${this.#comparison()}`;
    return this.#oneOf(
      test,
      test,
      () => `${test()} ${this.#dice.pick(["AND", "OR"])} ${test()}`,
      () => `max(${this.#name()}) > min(${this.#name()})`,
    );
  }
}

/** Draws a statement that must mean the same for each of its machines as for that machine alone. */
export function randomDevicesStatement(dice: Dice, machines: Machines): DevicesStatement {
  const source = randomSource(dice, machines);
  const holds = dice.chance(0.3);
  const terms = new Terms(dice, holds ? 0.6 : 0);
  const isAggregated = dice.chance(0.6);
  const isByLevel = isAggregated && dice.chance(0.25);
  const hasWindows = isAggregated && dice.chance(0.6);
  const from = dice.below(10);
  const to = LAST_TIME + 3 - dice.below(10);
  const isClock = hasWindows && dice.chance(0.5);
  // Without a range, the windows would begin at the first point of any machine.
  const bounds = holds && !hasWindows && dice.chance(0.4) ? [`time = ${to - 5}`] : [`time >= ${from}`, `time < ${to}`];
  const range = isClock || dice.chance(0.3) ? bounds : [];
  // Beside held aggregates, a condition must hold between points.
  const condition = dice.chance(0.7) ? [(holds && isAggregated ? new Terms(dice, 1) : terms).condition()] : [];
  const length = `${2 + dice.below(8)}ms`;
  const windows = isClock ? `time(${length})` : `([${from}, ${to}), ${length}${dice.pick(["", "", ", 3ms"])})`;
  const groups = [...(hasWindows ? [windows] : []), ...(isByLevel ? ["LEVEL = 2"] : [])];
  const having = groups.length > 0 && dice.chance(0.4) ? [terms.having()] : [];
  // FILL would also fill the rows that only other machines have.
  const fill = hasWindows && having.length === 0 && dice.chance(0.2) ? [dice.pick(["(previous)", "(7)"])] : [];
  const items = Array.from({ length: 1 + dice.below(3) }, () =>
    isAggregated ? terms.aggregate(isByLevel) : terms.rowItem(),
  );
  if (holds && isAggregated && dice.chance(0.3)) items.push("rate(@kwh)");
  if (dice.chance(0.1)) items.push(isAggregated ? `avg(${productOf(source, machines)})` : "@temp*1.5+32");
  const selectsAll = dice.chance(0.05) && source.wildcard === "" && !source.from.endsWith("**");
  // Spaces do not change the name of a column, and results are compared by name.
  const distinct = [...new Map(items.map((item) => [item.replaceAll(" ", ""), item])).values()];
  const hasTime = !isAggregated || hasWindows;
  const clauses = [
    clause("WHERE ", [...range, ...condition], " AND "),
    clause("GROUP BY ", groups, ", "),
    clause("HAVING ", having, ""),
    clause("FILL", fill, ""),
  ];
  return {
    ...source,
    items: selectsAll ? [isAggregated ? "count(*)" : "*"] : distinct.map((item) => typed(item, source)),
    clauses: clauses.join(""),
    isAggregated,
    isDescending: hasTime && dice.chance(0.2),
    page: hasTime && !holds && dice.chance(0.2) ? { limit: 1 + dice.below(8), offset: dice.below(3) } : undefined,
  };
}

/** For a machine alone that lacks an operand, `temp*kw` is a wildcard, so the other operand would add no rows. */
function productOf({ devices }: Source, { series }: Machines): string {
  const operands = series.filter(
    ({ device, measurement }) => devices.includes(device) && ["temp", "kw"].includes(measurement),
  );
  return operands.length === 2 * devices.length ? "@temp*@kw" : "@temp * @kw";
}

/** A wildcard for the machine would be ambiguous beside an operator without spaces. */
function typed(item: string, { wildcard }: Source): string {
  return wildcard === "" ? item : item.replaceAll(/(?<=\w)[*+](?=[@\d])/g, " $& ");
}

function clause(start: string, parts: readonly string[], separator: string): string {
  return parts.length === 0 ? "" : ` ${start}${parts.join(separator)}`;
}

type Source = Pick<DevicesStatement, "from" | "wildcard" | "devices">;

function randomSource(dice: Dice, { devices }: Machines): Source {
  const inA = devices.filter((device) => device.startsWith("root.a."));
  const inB = devices.filter((device) => device.startsWith("root.b."));
  const listed = dice.shuffled(devices).slice(0, 2 + dice.below(2));
  return dice.pick<Source>([
    { from: "root.*.m*", wildcard: "", devices },
    { from: "root.*.m*", wildcard: "", devices },
    { from: "root.a.*", wildcard: "", devices: inA },
    { from: "root.a.**", wildcard: "", devices: inA },
    { from: "root.a", wildcard: "*.", devices: inA },
    { from: listed.join(", "), wildcard: "", devices: listed },
    { from: listed.join(", "), wildcard: "", devices: listed },
    { from: [...inB, "root.a.*"].join(", "), wildcard: "", devices },
  ]);
}

export function devicesSql({ items, from, wildcard, clauses, isDescending, page }: DevicesStatement): string {
  const order = isDescending ? " ORDER BY TIME DESC" : "";
  const limit = page === undefined ? "" : ` LIMIT ${page.limit} OFFSET ${page.offset}`;
  const sql = `SELECT ${items.join(", ")} FROM ${from}${clauses}${order}${limit}`;
  return sql.replaceAll("@", wildcard);
}
