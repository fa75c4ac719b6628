/*
 * Chooses the longest window within which no bucket and no comparison of a query block changes its value. DuckDB can then
 * evaluate the unchanged expressions on any instant of a window.
 */

import type { Aggregation, TimeRange } from "../base/tables.ts";
import { argumentsOf, type Expression } from "../syntax/tree.ts";
import { type Comparison, type Constants, castType, comparisonsOf, functionName } from "./expressions.ts";
import { alignmentOf, DAY_US, gcd, rangeOf, SECOND_US, UNITS_US } from "./times.ts";

/** A length in microseconds that the window must divide, a time zone that it must fit, or undefined if no window will do. */
type Constraint = bigint | string | undefined;

const NO_WINDOW: Constraint[] = [undefined];
const DAY_FIELDS = new Set(["dow", "isodow", "doy", "isoyear"]);

export class WindowChoice {
  readonly #isTime: (expression: Expression) => boolean;
  readonly #constants: Constants;
  readonly #range: TimeRange;
  readonly #timeZone: string;
  /** Zero while one window can cover the whole range. */
  #sizeUs = 0n;
  #alignedFromUs: bigint | undefined;

  constructor(isTime: (expression: Expression) => boolean, constants: Constants, range: TimeRange, timeZone: string) {
    this.#isTime = isTime;
    this.#constants = constants;
    this.#range = range;
    this.#timeZone = timeZone;
  }

  get result(): Omit<Aggregation, "partials"> {
    return { windowUs: this.#sizeUs, alignedFromUs: this.#alignedFromUs };
  }

  /** Shortens the window so that the expression is constant within it. False if the expression is no bucket or bound. */
  async fit(expression: Expression): Promise<boolean> {
    const bounds = comparisonsOf(expression).filter((comparison) => this.#isTime(comparison.subject));
    const constraints = bounds.length > 0 ? await this.#bounds(bounds) : await this.#bucket(expression);
    if (constraints.includes(undefined)) return false;
    for (const constraint of constraints) {
      const alignment =
        typeof constraint === "string" ? alignmentOf(constraint) : { stepUs: constraint, fromUs: undefined };
      if (alignment?.stepUs === undefined || alignment.stepUs % SECOND_US !== 0n) return false;
      this.#sizeUs = gcd(this.#sizeUs, alignment.stepUs);
      const knownFromUs = this.#alignedFromUs ?? this.#range.fromUs ?? -Infinity;
      if ((alignment.fromUs ?? -Infinity) > knownFromUs) this.#alignedFromUs = alignment.fromUs;
    }
    return true;
  }

  async #bounds(comparisons: readonly Comparison[]): Promise<Constraint[]> {
    const startsUs: bigint[] = [];
    for (const { operator, value } of comparisons) {
      const timeUs = await this.#constants.timeUs(value);
      if (timeUs === undefined) return NO_WINDOW;
      const { fromUs, toUs } = rangeOf(operator, timeUs);
      if (fromUs !== undefined) startsUs.push(fromUs);
      if (toUs !== undefined) startsUs.push(toUs + 1n);
    }
    const { fromUs = -Infinity, toUs = Infinity } = this.#range;
    return startsUs.filter((startUs) => startUs > fromUs && startUs <= toUs).map((startUs) => gcd(startUs, DAY_US));
  }

  async #bucket(expression: Expression): Promise<Constraint[]> {
    if (expression.class === "CAST" && castType(expression) === "date") return this.#local(expression.child, DAY_US);
    const [first, second, third, fourth] = expression.class === "FUNCTION" ? argumentsOf(expression) : [];
    const name = functionName(expression);
    if (first && name === "floor") return this.#floor(first);
    if (first && name === "date") return this.#local(first, DAY_US);
    if (!first || !second) return NO_WINDOW;
    if (name === "date_trunc" || name === "date_part") {
      const unit = (await this.#constants.text(first))?.toLowerCase() ?? "";
      // The field `second` includes the fraction.
      if (name === "date_part" && unit === "second") return NO_WINDOW;
      const local = await this.#local(second, DAY_FIELDS.has(unit) ? DAY_US : UNITS_US.get(unit));
      return third ? [await this.#constants.text(third), ...local] : local;
    }
    if (name !== "date_bin" && name !== "time_bucket") return NO_WINDOW;
    const widthUs = await this.#constants.microseconds(first, "INTERVAL");
    if (!widthUs) return NO_WINDOW;
    const local = await this.#local(second, widthUs);
    if (!third) return local;
    if (name === "time_bucket") return fourth ? NO_WINDOW : [await this.#constants.text(third), ...local];
    const originUs = await this.#constants.timeUs(third);
    if (this.#isTime(second)) return [widthUs, originUs];
    return [originUs, await this.#constants.microseconds(third, "TIMESTAMP"), ...local];
  }

  /** `floor(extract(epoch FROM time) / 300)`, as Grafana writes it, and Superset's forms with `minute` and `second`. */
  async #floor(operand: Expression): Promise<Constraint[]> {
    const [field, divisor] =
      operand.class === "FUNCTION" && operand.function_name === "//" ? argumentsOf(operand) : [operand];
    if (field?.class !== "FUNCTION" || functionName(field) !== "date_part") return NO_WINDOW;
    const [unitName, time] = argumentsOf(field);
    const count = divisor ? await this.#constants.integer(divisor) : 1n;
    if (!unitName || !time || !count) return NO_WINDOW;
    const unit = (await this.#constants.text(unitName))?.toLowerCase();
    if (unit === "epoch") return [count * SECOND_US, ...(await this.#shifts(time))];
    if (unit !== "second" && unit !== "minute") return NO_WINDOW;
    return this.#local(time, gcd(count, 60n) * (unit === "minute" ? 60n : 1n) * SECOND_US);
  }

  /** Buckets that are counted from a midnight, which may be that of the session's time zone. */
  async #local(time: Expression, lengthUs: bigint | undefined): Promise<Constraint[]> {
    return [lengthUs, DAY_US, this.#timeZone, ...(await this.#shifts(time))];
  }

  /** Accepts the time column, moved by conversions between time zones and by constant intervals. */
  async #shifts(time: Expression): Promise<Constraint[]> {
    if (this.#isTime(time)) return [];
    if (time.class === "CAST" && ["timestamp", "timestamptz"].includes(castType(time)))
      return this.#local(time.child, DAY_US);
    const [first, second] = time.class === "FUNCTION" ? argumentsOf(time) : [];
    const name = functionName(time);
    if (!first || !second) return NO_WINDOW;
    if (name === "timezone") return [await this.#constants.text(first), ...(await this.#shifts(second))];
    if (name !== "+" && name !== "-") return NO_WINDOW;
    return this.#local(first, await this.#constants.microseconds(second, "INTERVAL"));
  }
}
