/* Compiles the filter and the arguments of aggregates over held values, for the devices of one shape. */

import { RingtideError } from "@ringtide/common";
import { type Expression, entryOf, type Holding, NOWHERE, resultTypeOf, seriesIn } from "@ringtide/sql";
import { commonType, DataType, type SeriesType, typeName } from "@ringtide/tsfile";
import { conditionFor, programFor } from "../../expressions/bind.ts";
import type { Program } from "../../expressions/bound.ts";
import type { AggregateCall } from "../../functions/accumulators.ts";
import { type HeldAggregation, OWN_SERIES } from "../../held-model.ts";
import type { AggregateColumn, Fragment, ResolvedSeries } from "../../model.ts";
import { type HeldColumn, heldType } from "../../operators/held/held-rows.ts";
import { isSkipped } from "../../series.ts";

/** An argument that is just a numeric series. */
export interface PlainInput {
  readonly input: number;
  readonly holding: Holding;
}

/** The argument of `consumption`, and its position among the inputs of the aggregates. */
export interface MeterInput extends PlainInput {
  readonly column: number;
}

const OWN_POINTS: Expression = { kind: "series", path: { text: OWN_SERIES, place: NOWHERE } };

export function heldInputsOf(
  fragment: Fragment,
  series: readonly ResolvedSeries[],
  aggregates: readonly AggregateColumn[] = [],
): HeldInputs | undefined {
  return fragment.held && new HeldInputs(fragment, fragment.held, series, aggregates);
}

/** The constructor throws SQL_SEMANTIC or TYPE_MISMATCH if an expression does not suit the series. */
export class HeldInputs {
  /** What the filter and the programs read. */
  readonly columns: HeldColumn[] = [];
  readonly filter: Program | undefined;
  readonly programs: Program[] = [];
  readonly meters: MeterInput[] = [];
  /** The positions of the series that `meters` read. */
  readonly meterSeries: readonly number[];
  readonly calls: readonly AggregateCall[];
  readonly #fragment: Fragment;
  readonly #series: readonly ResolvedSeries[];
  readonly #plain: PlainInput[] = [];
  readonly #columnPlaces = new Map<string, number>();
  readonly #inputPlaces = new Map<string, number>();

  constructor(
    fragment: Fragment,
    { where, inputs }: HeldAggregation,
    series: readonly ResolvedSeries[],
    aggregates: readonly AggregateColumn[],
  ) {
    this.#fragment = fragment;
    this.#series = series;
    this.filter = where && conditionFor(where, this.#operandsOf(where, -1));
    if (this.filter !== undefined && this.filter.type !== DataType.BOOLEAN)
      throw new RingtideError("SQL_SEMANTIC", "a condition must be true or false, such as locf(s1) > 5");
    this.calls = aggregates.map((aggregate) => {
      const { name, type, item } = aggregate;
      const input = 2 * this.#inputOf(aggregate, inputs.get(item));
      return { name, type, inputs: entryOf(name).reads === "intervals" ? [input, input + 1] : [input] };
    });
    this.meterSeries = [...new Set(this.meters.map(({ input }) => input))];
  }

  /** The types of the inputs of `calls`. Each argument is followed by the lengths of its intervals. */
  get types(): SeriesType[] {
    return this.programs.flatMap(({ type }) => [type, DataType.DOUBLE]);
  }

  /** The arguments, if all are plain and there is no filter. */
  get plainInputs(): readonly PlainInput[] | undefined {
    return this.filter === undefined && this.#plain.length === this.programs.length ? this.#plain : undefined;
  }

  /** True if the rows of held values would only say where each meter begins, which `MeterSums` can do itself. */
  get hasOnlyMeters(): boolean {
    const lasting = this.meters.filter(({ holding }) => !Number.isFinite(holding.maxAge));
    return this.filter === undefined && lasting.length === this.programs.length;
  }

  #inputOf({ name, item, series }: AggregateColumn, argument: Expression | undefined): number {
    const key = `${series} ${argument === undefined ? "" : item}`;
    const known = this.#inputPlaces.get(key);
    if (known !== undefined) return known;
    const expression = argument ?? OWN_POINTS;
    const operands = this.#operandsOf(expression, series);
    const program = (name === "duration_if" ? conditionFor : programFor)(expression, operands);
    if (argument !== undefined && !operands.includes(undefined))
      resultTypeOf(name, [{ type: typeName(program.type), name: this.#series[series]?.path ?? "" }], new Map());
    const holding = expression.kind === "series" ? expression.path.holding : undefined;
    if (holding !== undefined && commonType(program.type, DataType.DOUBLE) !== undefined)
      this.#plain.push({ input: series, holding });
    if (holding?.kind === "meter" && operands[0] !== undefined)
      this.meters.push({ input: series, holding, column: 2 * this.programs.length });
    this.#inputPlaces.set(key, this.programs.length);
    return this.programs.push(program) - 1;
  }

  #operandsOf(expression: Expression, own: number): Parameters<typeof programFor>[1] {
    return seriesIn(expression).map(({ text, holding }) => {
      const input = text === OWN_SERIES ? own : this.#series.findIndex(({ measurement }) => measurement === text);
      const series = this.#series[input];
      if (series === undefined || isSkipped(this.#fragment, text, series)) return undefined;
      return {
        at: this.#columnOf(input, holding),
        type: heldType(series.path, series.type, holding),
        name: series.path,
      };
    });
  }

  #columnOf(input: number, holding: Holding | undefined): number {
    const key = `${input} ${holding?.kind} ${holding?.maxAge} ${holding?.rollover}`;
    const at = this.#columnPlaces.get(key) ?? this.columns.push({ input, holding }) - 1;
    this.#columnPlaces.set(key, at);
    return at;
  }
}
