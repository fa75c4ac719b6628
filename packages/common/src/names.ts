import { RingtideError } from "./errors.ts";

/**
 * MurmurHash3_x86_32 (Austin Appleby, public domain) of the UTF-8 bytes of `text`. This is the slot hash of the
 * cluster. Its results must never change: docs/internals/slots.md has golden vectors.
 */
export function murmur3(text: string, seed: number): number {
  const isShort = 3 * text.length <= scratch.length;
  const bytes = isShort ? scratch : utf8.encode(text);
  const length = isShort ? encodeShort(text) : bytes.length;
  const blocks = length & ~3;
  let h = seed | 0;
  for (let i = 0; i < blocks; i += 4) {
    const k =
      byteAt(bytes, i) | (byteAt(bytes, i + 1) << 8) | (byteAt(bytes, i + 2) << 16) | (byteAt(bytes, i + 3) << 24);
    h ^= scramble(k);
    h = (h << 13) | (h >>> 19);
    h = (Math.imul(h, 5) + 0xe6546b64) | 0;
  }
  let tail = 0;
  for (let i = length - 1; i >= blocks; i--) tail = (tail << 8) | byteAt(bytes, i);
  if (blocks < length) h ^= scramble(tail);
  h ^= length;
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return (h ^ (h >>> 16)) >>> 0;
}

const utf8 = new TextEncoder();
/** A reusable buffer for UTF-8 bytes (at most three per UTF-16 unit). Allocating would cost more than the hash. */
const scratch = new Uint8Array(1024);

/** Writes the text to `scratch`, and returns the number of bytes. For a little ASCII, a loop is faster than the encoder. */
function encodeShort(text: string): number {
  if (text.length > 40) return utf8.encodeInto(text, scratch).written;
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit > 0x7f) return utf8.encodeInto(text, scratch).written;
    scratch[i] = unit;
  }
  return text.length;
}

function byteAt(bytes: Uint8Array, i: number): number {
  return bytes[i] as number;
}

function scramble(k: number): number {
  const a = Math.imul(k, 0xcc9e2d51);
  return Math.imul((a << 15) | (a >>> 17), 0x1b873593);
}

/** How devices are assigned to slots. It is identical on all nodes and is sent to each client session. */
export interface SlotStrategy {
  readonly name: "device-hash";
  readonly slotCount: number;
  readonly salt: number;
}

/** The slot of a device path (`root.sg.d1`): an integer in [0, slotCount). */
export function slotOf(device: string, strategy: SlotStrategy): number {
  return murmur3(device, strategy.salt) % strategy.slotCount;
}

/** The meta leader assigns these ids, ascending from 1. They are never reused. */
export type NodeId = number;

/**
 * Identifies a Raft group in logs and messages; never reused. The meta group is 0. The initial data groups are header ×
 * 16 + k. Groups created by splits count up from FIRST_PART.
 */
export type GroupNumber = number;

export const META_GROUP: GroupNumber = 0;
/** The largest possible multi_raft_factor. */
export const MAX_GROUPS_PER_HEADER = 16;

/** The number of a data group, which is named after its header node and k < multi_raft_factor. */
export function dataGroup(header: NodeId, k: number): GroupNumber {
  if (k < 0 || k >= MAX_GROUPS_PER_HEADER || header < 1)
    throw new RingtideError("INTERNAL", `no data group (${header}, ${k})`);
  return header * MAX_GROUPS_PER_HEADER + k;
}

export function headerOf(group: GroupNumber): NodeId {
  return Math.floor(group / MAX_GROUPS_PER_HEADER);
}

export const FIRST_PART: GroupNumber = 2 ** 30;

/** `meta`, or for example `data(3,0)`; `data(+7)` is the seventh group that split off from another. */
export function groupName(group: GroupNumber): string {
  if (group >= FIRST_PART) return `data(+${group - FIRST_PART + 1})`;
  return group === META_GROUP ? "meta" : `data(${headerOf(group)},${group % MAX_GROUPS_PER_HEADER})`;
}

/**
 * The session for the cluster's own commands that may arrive twice but must take effect once. It is never assigned to a
 * client.
 */
export const CLUSTER_SESSION = Number.MAX_SAFE_INTEGER;

export const MAX_CONTINUOUS_QUERIES = 1000;

/**
 * Each continuous query writes in its own session, numbered from this one. These are never assigned to clients either.
 */
export const FIRST_RESERVED_SESSION = CLUSTER_SESSION - MAX_CONTINUOUS_QUERIES;

/**
 * Identifies a write. Retries with the same session and sequence take effect only once. Session 0 means no session, and
 * is used for the cluster's own entries.
 */
export interface RequestId {
  /** A random safe integer, drawn when the session opens. */
  readonly session: number;
  /** Ascends from 1 within the session. */
  readonly sequence: number;
  /** Every request of this session up to this sequence has been answered, so its record may be forgotten. */
  readonly acknowledged: number;
  /** True when the same (session, sequence) may have been sent before. */
  readonly retry: boolean;
  /** The client does not retry when the node is temporarily out of capacity, so the node waits for capacity instead. */
  readonly waitsForRoom?: true;
}

/**
 * One character of a double-quoted path node. Quotes inside the name are doubled, and backslash and line feed are
 * written `\\` and `\n`, as in strings. So a path is always one line, and a name has only one spelling.
 */
export const QUOTED_CHAR = String.raw`(?:[^"\\\n]|""|\\[\\n])`;
/**
 * A node of a path. It has letters, digits, `_ - : @ # $ % & + /` and characters beyond ASCII. In double quotes it may
 * have any text, including dots.
 */
const NODE = String.raw`(?:[A-Za-z0-9_\-:@#$%&+/\u0080-\uffff]+|"${QUOTED_CHAR}+")`;
const PATH = new RegExp(`^${NODE}(?:\\.${NODE})*$`, "u");
const ONE_NODE = new RegExp(`^${NODE}$`, "u");
/** A node of a pattern may have wildcards. */
const PATTERN_NODE = String.raw`(?:[A-Za-z0-9_\-:@#$%&+/*\u0080-\uffff]+|"${QUOTED_CHAR}+")`;
const PATTERN = new RegExp(`^${PATTERN_NODE}(?:\\.${PATTERN_NODE})*!?$`, "u");
const PATTERN_NODES = new RegExp(PATTERN_NODE, "gu");

/** The longest path in UTF-16 units. */
export const MAX_PATH_LENGTH = 16_384;
/** The limit for storage groups. */
export const SHORT_PATH_LENGTH = 1024;
/** Queries append wildcards such as `.**.*!` to a path, also to the longest. */
const PATTERN_ROOM = 16;
/** Lookups by prefix take time in proportion to the depth of a path times its length. */
const MAX_PATH_NODES = 2048;

export function pathTooLongError(path: string): RingtideError {
  const shown = `${path.slice(0, 120)}...${path.slice(-40)}`.toWellFormed();
  return new RingtideError(
    "PATH_INVALID",
    `the path ${shown} has ${path.length} characters, and the limit is ${MAX_PATH_LENGTH}: use fewer or shorter names`,
  );
}

function tooDeep(path: string): RingtideError {
  const shown = path.slice(0, 120).toWellFormed();
  return new RingtideError("PATH_INVALID", `the path ${shown}... has more than ${MAX_PATH_NODES} names: use fewer`);
}

/**
 * Splits a path without wildcards into its nodes. Throws PATH_INVALID if it is malformed or does not start with `root`.
 */
export function splitPath(path: string): string[] {
  if (path.length > MAX_PATH_LENGTH) throw pathTooLongError(path);
  if (!PATH.test(path)) throw invalid(path);
  const nodes = nodesOf(path);
  if (nodes[0] !== "root") throw invalid(path);
  if (nodes.length > MAX_PATH_NODES) throw tooDeep(path);
  return nodes;
}

const QUOTE = 34;

/** Splits a path that is known to be valid. */
export function nodesOf(path: string): string[] {
  if (!path.includes('"')) return path.split(".");
  const nodes: string[] = [];
  for (let start = 0, end = 0; start < path.length; start = end + 1) {
    end = endOfNode(path, start);
    nodes.push(path.slice(start, end));
  }
  return nodes;
}

/** Returns the position after the node that begins at `start` in a valid path. */
export function endOfNode(path: string, start: number): number {
  const end = path.charCodeAt(start) === QUOTE ? endOfQuotes(path, start) : path.indexOf(".", start);
  return end < 0 ? path.length : end;
}

function endOfQuotes(path: string, start: number): number {
  let quote = path.indexOf('"', start + 1);
  while (quote >= 0 && path.charCodeAt(quote + 1) === QUOTE) quote = path.indexOf('"', quote + 2);
  return quote < 0 ? quote : quote + 1;
}

/** Returns the last node of a valid path. For a series, that is its measurement. */
export function lastNodeOf(path: string): string {
  return path.endsWith('"') ? (nodesOf(path).at(-1) as string) : path.slice(path.lastIndexOf(".") + 1);
}

/** Joins all nodes but the last. For a series, that is its device. */
export function parentOf(nodes: readonly string[]): string {
  return nodes.slice(0, -1).join(".");
}

function invalid(path: string): RingtideError {
  const shown = path.length > 80 ? `${path.slice(0, 77)}...` : path;
  return new RingtideError(
    "PATH_INVALID",
    `'${shown}' is not a valid path: expected root, followed by dot-separated names of letters, digits and _ - : @ # $ %`,
  );
}

/** True for a single node of a path without wildcards. */
export function isNode(text: string): boolean {
  return ONE_NODE.test(text);
}

const NAME_ESCAPES: Readonly<Record<string, string>> = { '"': '""', "\\": "\\\\", "\n": "\\n" };

/** Quotes any name as a path node. */
export function quotedNode(name: string): string {
  return `"${name.replaceAll(/["\\\n]/g, (char) => NAME_ESCAPES[char] ?? char)}"`;
}

/** The name that a node stands for, without quotes. */
export function nameOfNode(node: string): string {
  if (!node.startsWith('"')) return node;
  return node.slice(1, -1).replaceAll(/""|\\[\\n]/g, (pair) => (pair === "\\n" ? "\n" : pair.charAt(0)));
}

/** Removes the quotes around those names of a path or pattern that are valid without them. */
export function withoutNeedlessQuotes(path: string): string {
  if (!path.includes('"')) return path;
  return path.replaceAll(PATTERN_NODES, (node) => {
    const name = nameOfNode(node);
    return isNode(name) && !name.startsWith('"') && name !== "root" ? name : node;
  });
}

/** `root.sg.d1.s1` → device `root.sg.d1`, measurement `s1`. */
export function splitSeries(path: string): { readonly device: string; readonly measurement: string } {
  const nodes = splitPath(path);
  const measurement = nodes.at(-1) ?? "";
  if (nodes.length < 3)
    throw new RingtideError(
      "PATH_INVALID",
      `'${path}' is not a series: it needs a storage group or device, and a measurement`,
    );
  return { device: path.slice(0, path.length - measurement.length - 1), measurement };
}

/** True when `prefix` is `path` or one of its ancestors. */
export function isPrefixPath(prefix: string, path: string): boolean {
  return path === prefix || (path.startsWith(prefix) && path[prefix.length] === ".");
}

/** Returns the shortest prefix of a path (or the path itself) that passes `test`, such as a device's storage group. */
export function findPrefix(path: string, test: (prefix: string) => boolean): string | undefined {
  for (let end = path.indexOf("."); end >= 0; end = path.indexOf(".", end + 1)) {
    const prefix = path.slice(0, end);
    if (test(prefix)) return prefix;
  }
  return test(path) ? path : undefined;
}

/** Precedes a logged pattern whose partial wildcards ignore quotes. It is stored, so it must never change. */
const IGNORES_QUOTES = "~";

/**
 * A path with wildcards. `*` matches exactly one node, but at the end of the pattern one or more (as in IoTDB 0.12).
 * `**` matches one or more nodes anywhere. `d*` matches one name that begins with d, with or without quotes. A `!` at the
 * end fixes the depth, as in IoTDB 0.13: a `*` at the end matches one node only, and nothing below a match counts as
 * matching.
 */
export class PathPattern {
  readonly text: string;
  readonly nodes: readonly string[];
  readonly hasFixedDepth: boolean;
  /** True when the pattern has no wildcards. */
  readonly isExact: boolean;
  /**
   * If false, quotes count as characters of a name, so `d*` does not match `"d 1"`. Patterns that were stored before
   * cluster version 6 keep that rule: a replayed deletion must remove exactly what it removed on the other replicas.
   */
  readonly ignoresQuotes: boolean;
  /** The pieces around the `*` of nodes such as `d*`. */
  readonly #pieces: readonly (readonly string[] | undefined)[] = [];

  constructor(text: string, ignoresQuotes = true) {
    if (text.length > MAX_PATH_LENGTH + PATTERN_ROOM) throw pathTooLongError(text);
    if (!PATTERN.test(text)) throw invalid(text);
    this.text = text;
    this.ignoresQuotes = ignoresQuotes;
    this.hasFixedDepth = text.endsWith("!");
    // Only in quotes can dots and exclamation marks be a part of a name.
    if (text.includes('"')) this.nodes = text.match(PATTERN_NODES) ?? [];
    else this.nodes = (this.hasFixedDepth ? text.slice(0, -1) : text).split(".");
    if (this.nodes.length > MAX_PATH_NODES + PATTERN_ROOM) throw tooDeep(text);
    const [first = ""] = this.nodes;
    if (first !== "root" && first !== "*" && first !== "**") throw invalid(text);
    this.isExact = !text.includes("*") || !this.nodes.some(isWildcard);
    if (this.isExact) return;
    if (this.nodes.some((node) => isPartial(node) && node.includes("**"))) throw invalid(text);
    this.#pieces = this.nodes.map((node) => (isPartial(node) ? node.split("*") : undefined));
  }

  /** The reverse of `loggedText`. */
  static fromLog(text: string): PathPattern {
    return text.startsWith(IGNORES_QUOTES) ? new PathPattern(text.slice(1)) : new PathPattern(text, false);
  }

  /** The form in which deletions are logged, listed and previewed. */
  get loggedText(): string {
    return this.ignoresQuotes && this.hasPartialNames ? IGNORES_QUOTES + this.text : this.text;
  }

  /** The pattern without the `!` suffix, for messages. */
  get path(): string {
    return this.nodes.join(".");
  }

  /** True if a node of the pattern, such as `d*`, matches only some names. */
  get hasPartialNames(): boolean {
    return this.#pieces.some((pieces) => pieces !== undefined);
  }

  /** The nodes before the first wildcard. Every match begins with them. */
  get exactPrefix(): readonly string[] {
    const end = this.nodes.findIndex(isWildcard);
    return end < 0 ? this.nodes : this.nodes.slice(0, end);
  }

  /** `exactPrefix` as a path, or `root` if it is empty. Every match is at or below it. */
  get prefixPath(): string {
    return this.exactPrefix.join(".") || "root";
  }

  /** True when everything below `exactPrefix` matches. */
  get takesAllBelow(): boolean {
    const { nodes, exactPrefix } = this;
    if (exactPrefix.length === nodes.length) return !this.hasFixedDepth;
    const last = nodes.at(-1) ?? "";
    return exactPrefix.length === nodes.length - 1 && (last === "**" || (last === "*" && !this.hasFixedDepth));
  }

  /** True when the node at that depth matches. Only for patterns without `**` before it. */
  matchesNode(depth: number, node: string | undefined): boolean {
    const wanted = this.nodes[depth];
    if (wanted === node || wanted === "*") return node !== undefined;
    const pieces = this.#pieces[depth];
    return (
      node !== undefined && pieces !== undefined && hasPieces(this.ignoresQuotes ? nameOfNode(node) : node, pieces)
    );
  }

  /** True when the whole path matches. */
  matches(path: readonly string[]): boolean {
    return this.#matchAll(path, false);
  }

  /** True when the path or one of its ancestors matches. */
  matchesPrefixOf(path: readonly string[]): boolean {
    return this.#matchAll(path, !this.hasFixedDepth);
  }

  /**
   * Matches each `**` with as few nodes as possible. If the rest does not match, only the last `**` takes more nodes. So
   * the time is at most proportional to the product of both lengths, whatever pattern a caller writes.
   */
  #matchAll(path: readonly string[], prefix: boolean): boolean {
    const { nodes, hasFixedDepth } = this;
    let p = 0;
    let i = 0;
    /**
     * Where to continue if the rest does not match: in the pattern after the last `**`, and in the path with one more
     * node taken by it.
     */
    let resumePattern = -1;
    let resumePath = 0;
    for (;;) {
      if (p === nodes.length && (prefix || i === path.length)) return true;
      if (p < nodes.length && i === path.length) return false;
      const node = nodes[p];
      if (p === nodes.length - 1 && (node === "**" || (node === "*" && !hasFixedDepth))) return true;
      if (node === "**") {
        resumePattern = p + 1;
        resumePath = i + 2;
      } else if (node === undefined || !this.matchesNode(p, path[i])) {
        if (resumePattern < 0 || resumePath > path.length) return false;
        p = resumePattern;
        i = resumePath++;
        continue;
      }
      p++;
      i++;
    }
  }
}

/** True for a pattern node that has a wildcard. Inside quotes, `*` is an ordinary character. */
export function isWildcard(node: string): boolean {
  return node.includes("*") && !node.startsWith('"');
}

/** True if any node of a full or relative path has a wildcard. */
export function hasWildcard(path: string): boolean {
  return path.includes("*") && (path.match(PATTERN_NODES) ?? []).some(isWildcard);
}

/** True for a partial wildcard such as `d*`, as opposed to `*` and `**`. */
function isPartial(node: string): boolean {
  return isWildcard(node) && node !== "*" && node !== "**";
}

/** True if the node matches the pattern that consists of `pieces` joined by `*`. */
function hasPieces(node: string, pieces: readonly string[]): boolean {
  const first = pieces[0] ?? "";
  const last = pieces.at(-1) ?? "";
  const end = node.length - last.length;
  if (end < first.length || !node.startsWith(first) || !node.endsWith(last)) return false;
  let at = first.length;
  for (const piece of pieces.slice(1, -1)) {
    const found = node.indexOf(piece, at);
    if (found < 0 || found + piece.length > end) return false;
    at = found + piece.length;
  }
  return true;
}
