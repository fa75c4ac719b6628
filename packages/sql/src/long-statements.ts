import { type BoundSql, type Clock, type Compute, type ComputeTask, Pacer } from "@ringtide/common";
import type { ParseOptions, Statement } from "./ast/ast.ts";
import { bytesOfTree, treeOfBytes } from "./ast/tree-bytes.ts";
import { type AmbiguousNames, findAmbiguousNames } from "./grammar/ambiguous-names.ts";
import { parse } from "./parse.ts";

/** Longer statements are parsed in a worker thread, because the longest would block the event loop for 1 s. */
const LONG_STATEMENT = 32_768;

interface ParseInput {
  readonly sql: string;
  readonly options: ParseOptions;
}

interface Threads {
  readonly compute: Compute;
  readonly clock: Clock;
}

export const PARSE_STATEMENT: ComputeTask<ParseInput, Uint8Array> = {
  module: import.meta.url,
  name: "parseToBytes",
};

export function parseToBytes({ sql, options }: ParseInput): Uint8Array {
  return bytesOfTree(parse(sql, options));
}

/** Like `parse`, but does not block the event loop for long. */
export async function parseInTurns(
  sql: string,
  options: ParseOptions,
  { compute, clock }: Threads,
): Promise<Statement> {
  if (sql.length <= LONG_STATEMENT) return parse(sql, options);
  const bytes = await compute.run(PARSE_STATEMENT, { sql, options });
  return (await treeOfBytes(bytes, new Pacer(clock))) as Statement;
}

const FIND_NAMES: ComputeTask<BoundSql, Uint8Array> = { module: import.meta.url, name: "findNamesToBytes" };

export function findNamesToBytes({ sql, bound }: BoundSql): Uint8Array {
  return bytesOfTree(findAmbiguousNames(sql, bound));
}

/** Like `findAmbiguousNames`, but does not block the event loop for long. */
export async function findNamesInTurns(
  { sql, bound }: BoundSql,
  { compute, clock }: Threads,
): Promise<AmbiguousNames | undefined> {
  if (sql.length <= LONG_STATEMENT) return findAmbiguousNames(sql, bound);
  return (await treeOfBytes(await compute.run(FIND_NAMES, { sql, bound }), new Pacer(clock))) as
    | AmbiguousNames
    | undefined;
}
