import type { SelectItem, SelectStatement, Expression as Sql } from "@ringtide/sql";
import { tagKeyOf } from "../names/index.ts";

type ByTags = NonNullable<SelectStatement["alignByTags"]>;

/** The order of a result, which all its parts share. */
export interface Order {
  /** The tags whose values form the series. */
  readonly keys: readonly string[];
  readonly descending: boolean;
}

/** What distinguishes one SELECT of a translation from the others. */
export interface Parts extends Partial<Omit<SelectStatement, "alignByTags">> {
  readonly items: readonly SelectItem[];
  readonly byTags?: Omit<ByTags, "keys">;
}

export function treeOf({ keys, descending }: Order, { byTags, ...parts }: Parts): SelectStatement {
  const turned = descending && ({ followsRowOrder: true, reversesSets: true } as const);
  return {
    kind: "select",
    last: false,
    from: [],
    where: undefined,
    groupBy: undefined,
    groupByLevels: undefined,
    fill: [],
    fillsWithinRange: true,
    alignByDevice: false,
    descending,
    limit: undefined,
    offset: 0,
    ...parts,
    alignByTags: { keys: keys.map(tagKeyOf), mixesDevices: true, ...turned, ...byTags },
  };
}

/** Returns a SELECT that reads the joined rows of others. */
export function treeOver(selects: readonly SelectStatement[], order: Order, parts: Parts): SelectStatement {
  return treeOf(order, { ...parts, byTags: { ...parts.byTags, subqueries: { selects, joins: true } } });
}

export function item(expression: Sql, alias: string): SelectItem {
  return { expression, alias };
}
