import { type Expression, NOWHERE } from "@ringtide/sql";

/** A column that an operand resolves to, and the index of the FROM path that matched it. */
export interface Operand {
  readonly prefix: number;
  readonly name: string;
  /** The device or level that the column belongs to. Columns of different scopes are not combined. */
  readonly scope?: string | undefined;
}

interface Expanded {
  /** The index of the combination of FROM paths. */
  readonly prefix: number;
  readonly scope: string | undefined;
  readonly expression: Expression;
}

/**
 * Expands an expression once for each combination of the columns that its operands resolve to. FROM paths are combined
 * first, then the columns within each. `operandsOf` returns undefined for a node that is not an operand.
 */
export function expand(
  expression: Expression,
  operandsOf: (part: Expression) => readonly Operand[] | undefined,
): readonly Expanded[] {
  const lists: (readonly Operand[])[] = [];
  const collect = (part: Expression): void => {
    const found = operandsOf(part);
    if (found !== undefined) lists.push(found);
    else if (part.kind === "call") part.inputs.forEach(collect);
  };
  collect(expression);
  const prefixes = lists.map((list) => [...new Set(list.map(({ prefix }) => prefix))]);
  return combinations(prefixes).flatMap((chosen, prefix) =>
    combinations(lists.map((list, at) => list.filter(({ prefix }) => prefix === chosen[at]))).flatMap((operands) => {
      const [scope, ...others] = new Set(operands.flatMap((operand) => operand.scope ?? []));
      if (others.length > 0) return [];
      const left = operands.values();
      const replaced = (part: Expression): Expression => {
        if (operandsOf(part) !== undefined) return columnOf(left.next().value?.name ?? "");
        return part.kind === "call" ? { ...part, inputs: part.inputs.map(replaced) } : part;
      };
      return [{ prefix, scope, expression: replaced(expression) }];
    }),
  );
}

export function columnOf(name: string): Expression {
  return { kind: "series", path: { text: name, place: NOWHERE } };
}

function combinations<T>(lists: readonly (readonly T[])[]): readonly (readonly T[])[] {
  return lists.reduce<readonly (readonly T[])[]>(
    (all, list) => all.flatMap((one) => list.map((item) => [...one, item])),
    [[]],
  );
}
