import { asRingtideError, type Disk, PathPattern, RingtideError } from "@ringtide/common";
import { Input, malformed } from "../encodings/input.ts";
import { type DeviceId, readDeviceId } from "../file/footer.ts";
import { type Device, iotdbNodesOf, measurementOf, ownNode } from "./names.ts";

/** The inclusive time range of a deletion. */
export interface Deleted {
  readonly from: bigint;
  readonly to: bigint;
}

interface Deletion extends Deleted {
  /** The deletion applies only to chunks that start before this offset; the others were written later. */
  readonly beforeOffset: number;
}

/** Cancels the preceding line. */
const ABORTED = "aborted";

/** Tests whether a deletion applies to a series. `nodes` is the series' path or a prefix of it. */
type Test = (device: Device, name: string, nodes: readonly string[]) => boolean;

/** The deletions of a TsFile, which IoTDB records next to it in `.mods`, and since 2.0 in `.mods2`. */
export class Deletions {
  readonly #ofPath = new Map<string, Deletion[]>();
  readonly #ofMany: (Deletion & { readonly test: Test })[] = [];
  /** In release 0.12, a path covers all series below it. Undefined if the release is unknown. */
  #meansAllBelow: boolean | undefined = false;
  /** The last record is incomplete: either a crash interrupted an unacknowledged deletion, or the file is damaged. */
  isCut = false;

  /** Rejects with TSFILE_UNREADABLE if the deletions cannot be parsed, because deleted rows would reappear. */
  static async of(
    disk: Pick<Disk, "stat" | "readFile">,
    path: string,
    release: string | undefined,
  ): Promise<Deletions> {
    const deletions = new Deletions();
    for (const ending of [".mods", ".mods2"]) {
      if ((await disk.stat(path + ending)) === undefined) continue;
      const bytes = await disk.readFile(path + ending);
      try {
        if (ending === ".mods") deletions.#readLines(new TextDecoder("utf-8", { fatal: true }).decode(bytes));
        else deletions.#readRecords(new Input(bytes));
      } catch (error) {
        const { message } = asRingtideError(error);
        throw new RingtideError("TSFILE_UNREADABLE", `the ${ending} deletion file is damaged: ${message}`);
      }
      if (ending === ".mods") deletions.#meansAllBelow = release === undefined ? undefined : /^0\.12\b/.test(release);
    }
    return deletions;
  }

  /** Parses lines such as `DELETION,root.a.d.s,4096,0,99`. */
  #readLines(text: string): void {
    const lines = text.split(/\r?\n/);
    for (const [i, line] of lines.entries()) {
      if (line.trim() === "" || line === ABORTED || lines[i + 1] === ABORTED) continue;
      const [, path, offset, from, to] = /^DELETION,(.+),(-?\d+),(-?\d+),(-?\d+)$/.exec(line) ?? [];
      if (path !== undefined && from !== undefined && to !== undefined)
        this.#add(path, { from: BigInt(from), to: BigInt(to), beforeOffset: Number(offset) });
      else if (i === lines.length - 1 && "DELETION,".startsWith(line.slice(0, 9))) this.isCut = true;
      else throw malformed(`line ${i + 1} is not a deletion record`);
    }
  }

  #readRecords(input: Input): void {
    try {
      while (!input.isAtEnd) {
        const kind = input.byte();
        if (kind > 1) throw malformed(`unknown deletion type ${kind}`);
        const deletion = { from: input.big(64), to: input.big(64), beforeOffset: Number.POSITIVE_INFINITY };
        if (kind === 1) this.#add(input.text(), deletion);
        else this.#ofMany.push({ ...deletion, test: readTableTest(input) });
      }
    } catch (error) {
      if (!input.wasShort) throw error;
      this.isCut = true;
    }
  }

  #add(path: string, deletion: Deletion): void {
    const isWild = (node: string) => node.includes("*") && !/^["`]/.test(node);
    const foreign = iotdbNodesOf(path);
    const own = foreign.map((node) => (isWild(node) ? node : ownNode(node))).join(".");
    if (!foreign.some(isWild)) {
      const known = this.#ofPath.get(own) ?? [];
      this.#ofPath.set(own, known);
      known.push(deletion);
      return;
    }
    // An import must delete the same points in every release.
    const pattern = new PathPattern(`${own}!`, false);
    this.#ofMany.push({ ...deletion, test: (_device, _name, nodes) => nodes.length > 0 && pattern.matches(nodes) });
  }

  /** Returns the deleted ranges of the chunk at `offset`. `name` is its measurement as spelled in the file. */
  of(device: Device, name: string, offset: number): readonly Deleted[] {
    const nodes = device.nodes === undefined ? [] : [...device.nodes, measurementOf(device, name)];
    const naming = (some: readonly string[]) =>
      [
        ...(this.#ofPath.get(some.join(".")) ?? []),
        ...this.#ofMany.filter(({ test }) => test(device, name, some)),
      ].filter(({ beforeOffset }) => offset < beforeOffset);
    const own = naming(nodes);
    if (this.#meansAllBelow === false) return own;
    const above = nodes.slice(1).flatMap((_, i) => naming(nodes.slice(0, i + 1)));
    if (this.#meansAllBelow === undefined && above.some((one) => !own.includes(one)))
      throw new RingtideError(
        "TSFILE_UNREADABLE",
        `whether a deletion applies to ${nodes.join(".")} depends on the IoTDB release: pass --release`,
      );
    return [...own, ...above];
  }
}

/** Reads the scope of a table deletion: the table, a device condition and the columns. */
function readTableTest(input: Input): Test {
  const table = input.text();
  const matches = readDeviceTest(input, 0);
  const columns = input.list(input.zigzag(), () => input.text());
  return ({ id }, name) => id[0] === table && matches(id) && (columns.length === 0 || columns.includes(name));
}

const DeviceTest = { ANY: 0, EQUAL: 1, TAG: 2, ALL_OF: 3 } as const;
const MAX_DEPTH = 32;

function readDeviceTest(input: Input, depth: number): (id: DeviceId) => boolean {
  const kind = input.byte();
  if (kind === DeviceTest.ANY) return () => true;
  if (kind === DeviceTest.EQUAL) {
    const wanted = readDeviceId(input, 4);
    // Trailing null tags may be omitted.
    return (id) => [id, wanted].every((parts) => parts.every((_, i) => (id[i] ?? null) === (wanted[i] ?? null)));
  }
  if (kind === DeviceTest.TAG) {
    const [value, place] = [input.textOrNull(), input.zigzag()];
    return (id) => (id[place] ?? null) === value;
  }
  if (kind !== DeviceTest.ALL_OF || depth === MAX_DEPTH) throw malformed(`unknown deletion condition ${kind}`);
  const tests = input.list(input.zigzag(), () => readDeviceTest(input, depth + 1));
  return (id) => tests.every((test) => test(id));
}
