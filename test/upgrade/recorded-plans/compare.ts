import { isDeepStrictEqual } from "node:util";
import { importFrom, THIS_CHECKOUT } from "./checkout.ts";
import { type DataSet, encodeJson, PARTS, type Part, type Query, type Recording } from "./files.ts";

export interface Difference {
  readonly dataSet: string;
  readonly query: Query;
  readonly part: Part;
  readonly before: readonly string[];
  readonly after: readonly string[];
}

const SHOWN_LINES = 6;
const SHOWN_CHARACTERS = 500;

/** Another error explains all other differences of a statement, and other rows explain other digits. */
export function differencesOf(input: readonly DataSet[], before: Recording, after: Recording): readonly Difference[] {
  return input.flatMap(({ name, queries }) =>
    queries.flatMap((query) => {
      const old = before[query.id];
      const current = after[query.id];
      if (old === undefined || current === undefined) throw new Error(`statement ${query.id} was not recorded`);
      const parts = PARTS.filter((part) => !isDeepStrictEqual(old[part], current[part]));
      const isExplained = (part: Part): boolean =>
        parts.includes("error") ? part !== "error" : part === "digits" && parts.includes("rows");
      return parts
        .filter((part) => !isExplained(part))
        .map((part) => ({ dataSet: name, query, part, before: old[part] ?? [], after: current[part] ?? [] }));
    }),
  );
}

/** Returns the statement, and the lines that differ: `-` before, `+` after. */
export async function describeDifference({ dataSet, query, part, before, after }: Difference): Promise<string> {
  const { id, dialect, text, options } = query;
  const lines = part === "requests" ? await requestChanges(before, after) : lineChanges(before, after);
  return [
    `#${id} ${dialect}, ${dataSet}, ${encodeJson(options).replaceAll(/"|:true/g, "")}: ${text}`,
    ...lines.map((line) => `    ${line.slice(0, SHOWN_CHARACTERS)}`),
  ].join("\n");
}

function lineChanges(before: readonly string[], after: readonly string[]): readonly string[] {
  const start = commonLength(before, after);
  const end = commonLength(before.slice(start).reverse(), after.slice(start).reverse());
  const marked = (sign: string, lines: readonly string[]): readonly string[] => {
    const changed = lines.slice(start, lines.length - end);
    const more = changed.length > SHOWN_LINES ? [`and ${changed.length - SHOWN_LINES} more`] : [];
    const shown = changed.length === 0 ? ["(nothing)"] : [...changed.slice(0, SHOWN_LINES), ...more];
    return shown.map((line) => `${sign} ${line}`);
  };
  return [...marked("-", before), ...marked("+", after)];
}

function commonLength(a: readonly string[], b: readonly string[]): number {
  const first = a.findIndex((line, at) => line !== b[at]);
  return first < 0 ? a.length : first;
}

/** Lists the operations of all requests, and the fields that differ in the first request that does. */
async function requestChanges(before: readonly string[], after: readonly string[]): Promise<readonly string[]> {
  if (isDeepStrictEqual(before.toSorted(), after.toSorted())) return ["the same requests in another order"];
  const { decodeFragment } = await importFrom(THIS_CHECKOUT, "query/src/wire/fragment.ts");
  const decode = (line: string): object => {
    const [group, bytes = ""] = line.split(" ");
    return { group, ...decodeFragment(new Uint8Array(Buffer.from(bytes, "base64"))) };
  };
  const old = before.map(decode);
  const current = after.map(decode);
  const at = commonLength(before, after);
  const oldFields = fieldsOf(old[at], `request ${at + 1}`);
  const currentFields = fieldsOf(current[at], `request ${at + 1}`);
  const fields = lineChanges(
    oldFields.filter((field) => !currentFields.includes(field)),
    currentFields.filter((field) => !oldFields.includes(field)),
  );
  return [`- ${operationsOf(old)}`, `+ ${operationsOf(current)}`, ...(old[at] && current[at] ? fields : [])];
}

function operationsOf(requests: readonly object[]): string {
  const kinds = requests.map((request) => (request as { operation: { kind: string } }).operation.kind);
  return `${kinds.length} requests: ${kinds.join(" ")}`;
}

function fieldsOf(value: unknown, path: string): readonly string[] {
  if (value === undefined) return [];
  if (typeof value === "bigint") return [`${path} = ${value}`];
  if (value instanceof Set) return fieldsOf(Array.from(value), path);
  if (typeof value !== "object" || value === null || Array.isArray(value) || value instanceof Map)
    return [`${path} = ${encodeJson(value)}`];
  return Object.entries(value).flatMap(([key, member]) => fieldsOf(member, `${path}.${key}`));
}
