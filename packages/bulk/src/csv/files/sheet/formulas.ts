import type { Cell } from "../xlsx/cells.ts";
import type { Calculation } from "../xlsx/parts.ts";

/** Finds the formulas that were never calculated. Some programs save them without a result, and others with 0. */
export class FormulaSurvey {
  readonly #calculation: Calculation;
  /** By column, the number of formulas whose result is 0. */
  readonly #zeros = new Map<number, number>();
  readonly #columnsWithResults = new Set<number>();
  #missing = 0;

  constructor(calculation: Calculation) {
    this.#calculation = calculation;
  }

  add({ column, isFormula, content }: Cell): void {
    if (!isFormula) return;
    if (content.kind === "missing") this.#missing++;
    else if (content.value === 0) this.#zeros.set(column, (this.#zeros.get(column) ?? 0) + 1);
    else this.#columnsWithResults.add(column);
  }

  /** The columns in which 0 is not a result. Such a program can also be given the results, column by column. */
  get placeholderColumns(): ReadonlySet<number> {
    const isCalculated =
      this.#calculation === "unknown" ? this.#columnsWithResults.size > 0 : this.#calculation === "done";
    return isCalculated ? new Set() : new Set(this.#zeros.keys()).difference(this.#columnsWithResults);
  }

  /** The number of formulas without a result. */
  get count(): number {
    return this.placeholderColumns.values().reduce((sum, at) => sum + (this.#zeros.get(at) ?? 0), this.#missing);
  }
}
