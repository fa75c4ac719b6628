import { type ErrorCode, type GroupNumber, type ReadMessage, RingtideError, type SentFragment } from "@ringtide/common";
import type { QueryCluster } from "@ringtide/query";
import { TestCluster } from "./test-cluster.ts";

type RunOptions = Parameters<QueryCluster["run"]>[2];

/** A cluster whose replicas fail while they respond. After the first failure of a group, `next` serves it. */
export class FailingCluster extends TestCluster {
  code: ErrorCode = "NET_CLOSED";
  failures = 0;
  readonly #failsAfter: (failures: number) => number;
  readonly #next: TestCluster | undefined;
  /** The failures of each query, which its signal identifies, by group. */
  readonly #failed = new WeakMap<AbortSignal, Map<GroupNumber, number>>();

  /** `failsAfter` returns the number of messages of a response, given how often the query has lost that group. */
  constructor(first: TestCluster, failsAfter: (failures: number) => number, next?: TestCluster) {
    super([...first.readers.values()], first.storageGroups());
    this.#failsAfter = failsAfter;
    this.#next = next;
  }

  override async *run(group: GroupNumber, fragment: SentFragment, options: RunOptions): AsyncGenerator<ReadMessage> {
    const failed = this.#failed.get(options.signal) ?? new Map<GroupNumber, number>();
    this.#failed.set(options.signal, failed);
    const failures = failed.get(group) ?? 0;
    const next = failures > 0 ? this.#next : undefined;
    let left = this.#failsAfter(failures);
    for await (const message of next?.run(group, fragment, options) ?? super.run(group, fragment, options)) {
      yield message;
      if (--left === 0) break;
    }
    if (left > 0) return;
    failed.set(group, failures + 1);
    this.failures++;
    throw new RingtideError(this.code, "the replica failed");
  }
}

/** Each group fails once, after this many messages. */
export function onceAfter(messages: number): (failures: number) => number {
  return (failures) => (failures === 0 ? messages : Number.POSITIVE_INFINITY);
}
