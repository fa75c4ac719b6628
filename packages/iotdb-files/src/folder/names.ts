import { isNode, nodeFor, quotedNode } from "@ringtide/common";
import { ownPath } from "@ringtide/sql";
import type { DeviceId } from "../file/footer.ts";

/** Release 0.12 puts names that contain dots in double quotes; later releases use back quotes. */
const NODES = /"(?:[^"\\]|\\.|"")+"(?=\.|$)|`(?:[^`]|``)+`(?=\.|$)|[^.]+/gs;

/** Converts an IoTDB path node to Ringtide's spelling. */
export function ownNode(node: string): string {
  if (isNode(node)) return node;
  if (/^`.+`$/s.test(node)) return ownPath(node);
  return quotedNode(/^".+"$/s.test(node) ? node.slice(1, -1) : node);
}

/** Splits an IoTDB path or pattern into nodes, keeping their spelling. */
export function iotdbNodesOf(path: string): readonly string[] {
  return path.match(NODES) ?? [];
}

/** A device in a TsFile, and its Ringtide path. */
export interface Device {
  readonly id: DeviceId;
  readonly path: string;
  /** The path nodes that deletions are matched against. Undefined for a device of a table. */
  readonly nodes: readonly string[] | undefined;
}

/** Converts a measurement name to Ringtide's spelling. Table columns are stored without quotes. */
export function measurementOf({ nodes }: Device, name: string): string {
  return nodes === undefined ? nodeFor(name) : ownNode(name);
}

/**
 * Maps a device id to a Ringtide path. A path that starts with `root` is kept; others go under `root.<database>`. A
 * device of a table becomes `table.tag:value`, without its null tags. `tags` holds that table's tag names.
 */
export function deviceOf(id: DeviceId, tags: readonly string[] | undefined, database: string): Device {
  const [first = null, ...values] = id;
  const top = database.startsWith("root.") ? iotdbNodesOf(database).map(ownNode) : ["root", nodeFor(database)];
  if (tags === undefined || isTreePath(id)) {
    const nodes = id.flatMap((part) => iotdbNodesOf(part ?? "").map(ownNode));
    return { id, nodes, path: (nodes[0] === "root" ? nodes : [...top, ...nodes]).join(".") };
  }
  const pairs = values.flatMap((value, i) => (value === null ? [] : [`${tags[i] ?? `tag${i + 1}`}:${value}`]));
  return { id, nodes: undefined, path: [...top, ...[first ?? "", ...pairs].map(nodeFor)].join(".") };
}

/** For a tree device, format version 4 stores a path prefix in place of the table name. */
export function isTreePath([first]: DeviceId): boolean {
  return first === "root" || first?.startsWith("root.") === true;
}
