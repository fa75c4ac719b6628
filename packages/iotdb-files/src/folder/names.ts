import { isNode, quotedNode } from "@ringtide/common";
import { ownPath } from "@ringtide/sql";
import type { DeviceId } from "../file/footer.ts";

/** Release 0.12 has names with dots in double quotes, later ones in back quotes. */
const NODES = /"(?:[^"\\]|\\.|"")+"(?=\.|$)|`(?:[^`]|``)+`(?=\.|$)|[^.]+/gs;

/** The node for any name: in quotes only where it needs them. */
function nodeFor(name: string): string {
  return isNode(name) && !name.startsWith('"') ? name : quotedNode(name);
}

/** A node of a path of IoTDB, as it is spelled here. */
export function ownNode(node: string): string {
  if (isNode(node)) return node;
  if (/^`.+`$/s.test(node)) return ownPath(node);
  return quotedNode(/^".+"$/s.test(node) ? node.slice(1, -1) : node);
}

/** The nodes of a path or pattern, as IoTDB spells them. */
export function nodesOf(path: string): readonly string[] {
  return path.match(NODES) ?? [];
}

/** A device of a file, and what it is called here. */
export interface Device {
  readonly id: DeviceId;
  readonly path: string;
  /** The nodes by which deletions name it. Undefined for a device of a table. */
  readonly nodes: readonly string[] | undefined;
}

/** The measurement for a name in a file. Columns of tables have no quotes. */
export function measurementOf({ nodes }: Device, name: string): string {
  return nodes === undefined ? nodeFor(name) : ownNode(name);
}

/**
 * A path from `root` on stays as it is. What has none lies below `root.<database>`: a device of a table as
 * `table.tag:value`, without the tags that are null. `tags` are those of its table, if it has one.
 */
export function deviceOf(id: DeviceId, tags: readonly string[] | undefined, database: string): Device {
  const [first = null, ...values] = id;
  const top = database.startsWith("root.") ? nodesOf(database).map(ownNode) : ["root", nodeFor(database)];
  if (tags === undefined || isTreePath(id)) {
    const nodes = id.flatMap((part) => nodesOf(part ?? "").map(ownNode));
    return { id, nodes, path: (nodes[0] === "root" ? nodes : [...top, ...nodes]).join(".") };
  }
  const pairs = values.flatMap((value, i) => (value === null ? [] : [`${tags[i] ?? `tag${i + 1}`}:${value}`]));
  return { id, nodes: undefined, path: [...top, ...[first ?? "", ...pairs].map(nodeFor)].join(".") };
}

/** Version 4 has the beginning of a path in the place of a table. */
export function isTreePath([first]: DeviceId): boolean {
  return first === "root" || first?.startsWith("root.") === true;
}
