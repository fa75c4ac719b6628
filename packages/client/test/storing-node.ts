import type { Init, InsertRequest, InsertResponse } from "@ringtide/proto";
import { openBlock, timeAt, typeName, type Value, valueAt } from "@ringtide/tsfile";
import { FakeNode, type OnInsert } from "./fake-node.ts";

/**
 * A fake node that stores points and checks their types as a cluster does. It applies each request atomically.
 */
export class StoringNode extends FakeNode {
  /** The type of each series that exists. */
  readonly types = new Map<string, string>();
  /** The value of each point, by series and time. */
  readonly points = new Map<string, Value>();
  /** How often each point was written. */
  readonly writes = new Map<string, number>();
  override onInsert: OnInsert = (request) => this.take(request);

  readonly #answers = new Map<string, Init<InsertResponse>>();

  /** A retried request gets the same response. */
  take(request: InsertRequest): Init<InsertResponse> {
    const key = `${request.session} ${request.sequence}`;
    const answer = this.#answers.get(key) ?? this.#apply(request);
    this.#answers.set(key, answer);
    return answer;
  }

  #apply({ sequence, blocks }: InsertRequest): Init<InsertResponse> {
    const found: { path: string; type: string; time: bigint; value: Value }[] = [];
    for (const { device, measurements, block } of blocks) {
      const { rows, times, columns } = openBlock(block).batch();
      for (const [c, column] of columns.entries())
        for (let i = 0; i < rows; i++) {
          const value = valueAt(column, i);
          if (times === undefined || value === null) continue;
          found.push({
            path: `${device}.${measurements[c]}`,
            type: typeName(column.type),
            time: timeAt(times, i),
            value,
          });
        }
    }
    const wrong = found.find(({ path, type }) => (this.types.get(path) ?? type) !== type);
    if (wrong !== undefined) {
      const details = { path: wrong.path, have: wrong.type, want: this.types.get(wrong.path) };
      const message = `${wrong.path} is ${details.want}, the value is ${wrong.type}`;
      return { sequence, error: { code: "TYPE_MISMATCH", message, detailsJson: JSON.stringify(details) } };
    }
    for (const { path, type, time, value } of found) {
      const point = `${path} ${time}`;
      this.types.set(path, type);
      this.points.set(point, value);
      this.writes.set(point, (this.writes.get(point) ?? 0) + 1);
    }
    return { sequence, affected: found.length };
  }
}
