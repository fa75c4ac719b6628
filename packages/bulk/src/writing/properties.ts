import { type Session, type SqlParameter, sql } from "@ringtide/client";

type Pairs = ReadonlyMap<string, string>;

/** The user-defined properties of a series. */
export interface Properties {
  readonly alias?: string | undefined;
  readonly tags?: Pairs | undefined;
  readonly attributes?: Pairs | undefined;
}

/** A statement fragment, with a `?` for each parameter. */
export interface Clause {
  readonly text: string;
  readonly parameters: readonly SqlParameter[];
}

export function hasProperties({ alias, tags, attributes }: Properties): boolean {
  return alias !== undefined || Boolean(tags?.size || attributes?.size);
}

/** Builds `TAGS(…) ATTRIBUTES(…)`, omitting empty lists. */
export function pairsClause({ tags, attributes }: Properties): Clause {
  const lists = Object.entries({ TAGS: [...(tags ?? [])], ATTRIBUTES: [...(attributes ?? [])] });
  const there = lists.filter(([, pairs]) => pairs.length > 0);
  return {
    text: there.map(([word, pairs]) => `${word}(${pairs.map(() => "? = ?").join(", ")})`).join(" "),
    parameters: there.flatMap(([, pairs]) => pairs.flat()),
  };
}

/** Sets these properties on a series, keeping its other tags and attributes. */
export async function upsertProperties(session: Session, path: string, properties: Properties): Promise<void> {
  const alias = properties.alias === undefined ? [] : [sql.path(properties.alias)];
  const { text, parameters } = pairsClause(properties);
  await session.execute(`ALTER TIMESERIES ? UPSERT ${alias.length === 0 ? "" : "ALIAS = ?"} ${text}`, {
    parameters: [sql.path(path), ...alias, ...parameters],
  });
}
