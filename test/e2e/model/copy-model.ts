import { type Deletion, type Model, type Point, pointKey, seriesKey } from "./model.ts";

export type ExportKind = "export" | "archive";
export type CopyKind = "sync" | ExportKind;

/** What a sync target or an exported table must contain. Each keeps some deleted points, as the manual specifies. */
export class CopyModel {
  /** Points that the source had deleted before, and that a further deletion may or may not remove from the copy. */
  readonly optional = new Set<string>();
  readonly #kind: CopyKind;
  readonly #source: Model;
  readonly #points = new Map<string, Point>();

  constructor(kind: CopyKind, source: Model) {
    this.#kind = kind;
    this.#source = source;
  }

  get points(): Point[] {
    return Array.from(this.#points.values());
  }

  receive(points: readonly Point[]): void {
    for (const point of points) {
      this.#points.set(pointKey(point), point);
      this.optional.delete(pointKey(point));
    }
  }

  /** `removed` are the points that the source has lost. */
  delete(deletion: Deletion, removed: readonly Point[]): void {
    const visible = removed.filter((point) => this.#source.isVisible(point));
    if (this.#kind === "archive") this.receive(removed.filter((point) => !visible.includes(point)));
    if (this.#kind !== "sync" && deletion.scope !== "points") return;

    for (const point of visible) this.#points.delete(pointKey(point));
    const stored = new Set(this.#source.stored.map(pointKey));
    for (const [key, point] of this.#points) if (isBetween(point, visible) && !stored.has(key)) this.optional.add(key);
  }
}

function isBetween(point: Point, others: readonly Point[]): boolean {
  const days = others.filter((other) => seriesKey(other) === seriesKey(point)).map(({ day }) => day);
  return Math.min(...days) < point.day && point.day < Math.max(...days);
}
