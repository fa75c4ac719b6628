/* What one database must contain after a history. It knows no types, files or trash, and imports nothing of the product. */

/** Points are written on these days. The last one is yesterday. */
export const DAYS = [0, 1, 2, 3, 4, 5];
export const AUTOGEN = "autogen";

export interface Device {
  readonly policy: string;
  readonly measurement: string;
  readonly host: string;
}

export interface Point extends Device {
  readonly field: string;
  readonly day: number;
  /** Text, so that equal numbers of different types are equal, and large integers are exact. */
  readonly value: string;
}

export interface Deletion {
  /** Each scope includes those before it. */
  readonly scope: "points" | "series" | "devices" | "policies";
  /** Undefined for all policies. */
  readonly policies?: readonly string[];
  /** `line` is the device's stored tag. */
  readonly matchesDevice?: (device: Device, line: string) => boolean;
  readonly matchesPoint?: (point: Point) => boolean;
}

/** Something that exists unless a deletion applies to it. UNDO only takes deletions out of these sets. */
type Deletable<T> = T & { readonly deletions: Set<Deletion> };

interface Policy {
  readonly name: string;
  /** The TTL, as the first day that has not expired. */
  firstDay: number;
}

const deletable = <T>(value: T): Deletable<T> => ({ ...value, deletions: new Set() });
const exists = ({ deletions }: Deletable<unknown>): boolean => deletions.size === 0;

export const deviceKey = ({ policy, measurement, host }: Device): string => `${policy}.${measurement}.${host}`;
export const seriesKey = (point: Point): string => `${deviceKey(point)}.${point.field}`;
export const pointKey = (point: Point): string => `${seriesKey(point)} day ${point.day}`;

export class Model {
  defaultPolicy = AUTOGEN;
  readonly #policies = new Map<string, Deletable<Policy>>();
  readonly #points = new Map<string, Deletable<Point>>();
  readonly #tags = new Map<string, Deletable<Device & { readonly line: string }>>();

  get policies(): Policy[] {
    return this.#policies.values().filter(exists).toArray();
  }

  /** Includes the points that a TTL hides. */
  get stored(): Point[] {
    return this.#points.values().filter(exists).toArray();
  }

  get visible(): Point[] {
    return this.stored.filter((point) => this.isVisible(point));
  }

  isVisible({ policy, day }: Pick<Point, "policy" | "day">): boolean {
    return day >= (this.#policies.get(policy)?.firstDay ?? 0);
  }

  createPolicy(name: string): void {
    this.#policies.set(name, deletable({ name, firstDay: 0 }));
  }

  write(point: Point): void {
    this.#points.set(pointKey(point), deletable(point));
  }

  tag(device: Device, line: string): void {
    // Dropping a missing tag reports that it changed nothing, so UNDO still restores the tag of a deleted device.
    if (line === "" && this.lineOf(device) === "") return;
    this.#tags.set(deviceKey(device), deletable({ ...device, line }));
  }

  /** The tag that the device would have without the `ignored` deletions. */
  lineOf(device: Device, ignored: ReadonlySet<Deletion> = new Set()): string {
    const tag = this.#tags.get(deviceKey(device));
    return tag?.deletions.isSubsetOf(ignored) ? tag.line : "";
  }

  matches(deletion: Deletion, point: Point, line: string = this.lineOf(point)): boolean {
    return matchesDevice(deletion, point, line) && (deletion.matchesPoint?.(point) ?? true);
  }

  /** Returns the points that disappear. The deletion also applies to those that are already deleted. */
  delete(deletion: Deletion): Point[] {
    const points = Array.from(this.#points.values());
    const matching = points.filter((point) => this.matches(deletion, point, this.lineOf(point, point.deletions)));
    const removed = matching.filter(exists);
    for (const point of matching) point.deletions.add(deletion);
    if (deletion.scope === "devices" || deletion.scope === "policies")
      for (const tag of this.#tags.values()) if (matchesDevice(deletion, tag, tag.line)) tag.deletions.add(deletion);
    if (deletion.scope === "policies")
      for (const { name, deletions } of this.#policies.values())
        if (deletion.policies?.includes(name)) deletions.add(deletion);
    return removed;
  }

  undo(deletion: Deletion): void {
    for (const { deletions } of [...this.#points.values(), ...this.#tags.values(), ...this.#policies.values()])
      deletions.delete(deletion);
  }
}

function matchesDevice(deletion: Deletion, device: Device, line: string): boolean {
  return (deletion.policies?.includes(device.policy) ?? true) && (deletion.matchesDevice?.(device, line) ?? true);
}
