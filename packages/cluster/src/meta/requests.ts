import { hexBytes, hexText, type RequestId } from "@ringtide/common";
import { type ApplyOutcome, RequestTable } from "@ringtide/engine";
import type { MetaPart } from "./part.ts";

interface StoredRequests {
  /** The encoded request table, in hexadecimal. */
  readonly requests: string;
}

/** The meta group's request table, which deduplicates retried commands. It has no commands of its own. */
export class Requests implements MetaPart<never, StoredRequests> {
  #table = new RequestTable();

  /** Executes a request, or returns its earlier outcome. */
  once(request: RequestId | undefined, execute: () => ApplyOutcome): ApplyOutcome {
    return this.#table.once(request, execute);
  }

  execute(command: never): never {
    return command;
  }

  store(): StoredRequests {
    return { requests: hexText(this.#table.encode()) };
  }

  restore({ requests = "" }: Partial<StoredRequests>): void {
    this.#table = RequestTable.decode(hexBytes(requests));
  }
}
