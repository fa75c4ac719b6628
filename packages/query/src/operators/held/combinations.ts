/*
 * `coalesce`, the argument of an aggregate over held values, and one by level that takes nulls combine the series of each
 * device, even if it lacks some of them, and even if they are full paths.
 */

import { hasWildcard } from "@ringtide/common";
import type { PathText } from "@ringtide/sql";
import { DataType } from "@ringtide/tsfile";
import { agreeingCombinations } from "../../expressions/combinations.ts";
import { splitLastNode } from "../../expressions/held.ts";
import { devicesOfName, jointMatch } from "../../expressions/matches.ts";
import type { RowColumn } from "../../model.ts";
import { isFullPath } from "../../series.ts";

export type ReadColumn = RowColumn & { readonly at: number };

/** The item of a column that is not among the inputs. */
const NO_ITEM = -1;

/** The operands whose paths differ only in their last nodes, and their columns by device and measurement. */
interface Siblings {
  readonly operands: readonly number[];
  readonly devices: Map<string, Map<string, ReadColumn[]>>;
}

/**
 * `lists` has the columns of each path. A device that lacks a series gets a missing column for it. One that lacks all
 * siblings gets those only if its match is among the `selected` columns.
 */
export function* combinationsByDevice(
  paths: readonly PathText[],
  lists: readonly (readonly ReadColumn[])[],
  selected: readonly ReadColumn[],
): Generator<readonly ReadColumn[]> {
  const groups = Map.groupBy(paths.keys(), (at) => deviceOf(paths[at] as PathText, paths[at]?.text ?? ""));
  const choices = Array.from(groups.values(), (operands) => {
    const siblings = siblingsOf(operands, paths, lists);
    return [...choicesOf(siblings, paths), ...emptyChoicesOf(siblings, paths, selected)].map((columns) => {
      return { columns, match: jointMatch(Object.values(columns)) };
    });
  });
  for (const chosen of agreeingCombinations(choices))
    yield Object.assign([], ...chosen.map(({ columns }) => columns)) as ReadColumn[];
}

/** Omits the devices that lack the first series, as replicas do. One that the statement names keeps a column of nulls. */
export function* withFirstSeries(combinations: Iterable<readonly ReadColumn[]>): Generator<readonly ReadColumn[]> {
  for (const operands of combinations) {
    const [first] = operands;
    if (first?.isMissing !== true) yield operands;
    else if (first.at >= 0) yield operands.map((operand) => ({ ...operand, isMissing: true }));
  }
}

function deviceOf({ isTag }: PathText, path: string): string {
  return isTag === true ? "" : splitLastNode(path).parent;
}

function siblingsOf(
  operands: readonly number[],
  paths: readonly PathText[],
  lists: readonly (readonly ReadColumn[])[],
): Siblings {
  const devices: Siblings["devices"] = new Map();
  for (const operand of operands)
    for (const column of lists[operand] ?? []) {
      const path = paths[operand] as PathText;
      const device = deviceOf(path, column.key);
      const ofDevice = devices.get(device) ?? new Map<string, ReadColumn[]>();
      // Each match of a wildcard is a separate choice, whereas all exact names belong to every choice.
      const match = path.isTag !== true && hasWildcard(splitLastNode(path.text).name) ? column.key : "";
      const columns = ofDevice.get(match) ?? [];
      columns[operand] = column;
      devices.set(device, ofDevice.set(match, columns));
    }
  return { operands, devices };
}

/** Yields arrays that have columns only at the positions of the siblings. */
function* choicesOf({ operands, devices }: Siblings, paths: readonly PathText[]): Generator<ReadColumn[]> {
  for (const [device, matches] of devices)
    for (const [match, columns] of matches) {
      if (match === "" && matches.size > 1) continue;
      const choice: ReadColumn[] = [];
      for (const operand of operands) {
        const key = device + splitLastNode(paths[operand]?.text ?? "").name;
        choice[operand] = columns[operand] ?? matches.get("")?.[operand] ?? missingColumn(key);
      }
      yield choice;
    }
}

/** Yields a choice of missing columns for each device that the siblings' name means, but that has none of them. */
function* emptyChoicesOf(
  { operands, devices }: Siblings,
  paths: readonly PathText[],
  selected: readonly ReadColumn[],
): Generator<ReadColumn[]> {
  const { text } = paths[operands[0] as number] as PathText;
  if (selected.length === 0 || isFullPath(text)) return;
  for (const [device, match] of devicesOfName(text, selected)) {
    if (devices.has(`${device}.`)) continue;
    const choice: ReadColumn[] = [];
    for (const operand of operands)
      choice[operand] = { ...missingColumn(`${device}.${splitLastNode(paths[operand]?.text ?? "").name}`), match };
    yield choice;
  }
}

/** True if a computed column belongs to a device that has none of its series. */
export function lacksAllOperands({ operands = [] }: Pick<RowColumn, "operands">): boolean {
  return operands.length > 0 && operands.every(({ item, isMissing }) => isMissing === true && item === NO_ITEM);
}

export function missingColumn(key: string): ReadColumn {
  return { name: key, key, type: DataType.DOUBLE, aggregate: undefined, item: NO_ITEM, at: -1, isMissing: true };
}
