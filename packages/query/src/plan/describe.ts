import type { PlannedKey, Step, StepBelow } from "../model.ts";

/**
 * Returns a step's name for EXPLAIN and tracing, or undefined if it only arranges columns. Programs read these names,
 * so do not reword them.
 */
export function describeStep(step: Step | StepBelow): string | undefined {
  switch (step.kind) {
    case "filter":
      return "filter";
    case "mark":
      return "filter, and mark the times for the other groups";
    case "windows":
    case "aggregate": {
      const names = [...new Set(step.items.map(({ name }) => name))].join(", ");
      return `aggregate ${names}${"computed" in step ? " by level" : ""}${inWindows(step.windows)}`;
    }
    case "lastPoints":
      return "find the last point of each series";
    case "fillAt":
      return "find the points around the time";
    case "level":
      return "join the series of a level";
    case "tags":
      return `make a row for each value of the tags ${step.keys.join(", ")}`;
    case "compute":
      return step.condition === undefined ? "compute" : "filter and compute";
    case "turn":
      return "turn to descending time";
    case "choose":
      return "choose columns";
    case "fill":
      return "fill";
    case "withoutNull":
      return `leave out rows without ${step.quantifier === "any" ? "all values" : "any value"}`;
    case "sort":
      return `sort by ${step.keys.map(keyText).join(", ")}`;
    case "limit":
      return [
        ...(step.offset > 0 ? [`leave out ${rowsText(step.offset)}`] : []),
        ...(step.limit === undefined ? [] : [`take ${rowsText(step.limit)}`]),
      ].join(", ");
    case "measurements":
      return "merge by device";
    case "notes":
    case "columns":
    case "last":
    case "hide":
      return undefined;
  }
}

function rowsText(count: number): string {
  return count === 1 ? "1 row" : `${count} rows`;
}

/** For data-driven windows, the count is unknown until the query runs. */
interface Windows {
  readonly kind: string;
  readonly count?: number;
  readonly firsts?: readonly bigint[];
}

function inWindows(windows: Windows | undefined): string {
  if (windows === undefined) return "";
  const count = windows.count ?? windows.firsts?.length;
  return count === undefined ? ` in windows by ${windows.kind}` : ` in ${count} windows`;
}

function keyText({ by, descending }: PlannedKey): string {
  const name = by === "time" ? by : "name" in by ? by.name : by.text === "" ? "an expression" : by.text;
  return descending ? `${name} descending` : name;
}
