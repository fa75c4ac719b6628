import { RingtideError } from "@ringtide/common";
import { type Input, malformed } from "../encodings/input.ts";
import type { Window } from "../file/window.ts";
import { ownNode } from "../folder/names.ts";
import { type Noted, NotedSeries, nameIn, offsetIn, ownPathOf, pairsIn, textOrNone } from "./parts.ts";

/** IoTDB's node type codes. */
const Kind = { INNER: 0, DATABASE: 1, SERIES: 2, DEVICE: 3, DATABASE_AND_DEVICE: 4, VIEW: 5 } as const;
const VERSION_BYTES = 1;
/** A template id and an in-use flag. A device adds a byte for whether it is aligned. */
const TEMPLATE_BYTES = 5;
/** Type, encoding and compression. */
const TYPE_BYTES = 3;

interface Node {
  readonly name: string;
  readonly children: number;
  readonly noted?: Noted;
}

/** Reads the `mtree.snapshot` of a schema region (IoTDB 1.0 and later): a database's tree in preorder. */
export async function readSchemaSnapshot(window: Window, database: string): Promise<NotedSeries> {
  const series = new NotedSeries();
  const above: { readonly path: string; left: number }[] = [];
  let at = VERSION_BYTES;
  do {
    const { value: node, end } = await window.parse(at, nodeIn);
    at = end;
    const parent = above.at(-1);
    const path = parent === undefined ? ownPathOf(database) : `${parent.path}.${ownNode(node.name)}`;
    if (parent !== undefined) parent.left--;
    if (node.noted !== undefined) series.note(path, node.noted);
    above.push({ path, left: node.children });
    while (above.at(-1)?.left === 0) above.pop();
  } while (above.length > 0);
  return series;
}

function nodeIn(input: Input): Node {
  const kind = input.byte();
  if (kind === Kind.SERIES) return seriesIn(input);
  // A view's expression has no length prefix, so it cannot be skipped.
  if (kind === Kind.VIEW)
    throw new RingtideError("FORMAT_UNKNOWN", "the schema region has views: delete them in IoTDB first");
  if (kind > Kind.VIEW) throw malformed(`unknown schema node type ${kind}`);
  const [children, name] = [input.int32(), nameIn(input)];
  if (children < 0) throw malformed("a length is negative");
  input.bytes(TEMPLATE_BYTES + (kind === Kind.DEVICE || kind === Kind.DATABASE_AND_DEVICE ? 1 : 0));
  return { name, children };
}

function seriesIn(input: Input): Node {
  const name = nameIn(input);
  nameIn(input); // the name again
  input.bytes(TYPE_BYTES);
  pairsIn(input); // encoding settings
  const noted = { alias: textOrNone(input), tagsAt: offsetIn(input) };
  const isBeingDeleted = input.byte() === 1;
  return { name, children: 0, ...(!isBeingDeleted && { noted }) };
}
