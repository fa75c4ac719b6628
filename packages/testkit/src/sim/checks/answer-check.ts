import type { Caller, ListenOptions, Net, ServedStream } from "@ringtide/common";
import { CLIENT_SERVICE, decodeMessage, ExecuteRequest, InsertRequests, InsertResponses } from "@ringtide/proto";
import { Violation } from "./violation.ts";

/**
 * These statements wait until the data groups have dropped the series, which takes longer than any client here waits.
 */
const WAITS_FOR_DROPS = /^delete storage group/i;

/** Matches the errors of requests that were rejected for lack of memory. */
const LACK_OF_MEMORY = /memory for writes is used up|bytes wait to be committed and applied/;

interface Unanswered {
  readonly what: string;
  /** Counts only time in which the process could run. */
  waitedMs: number;
}

type ServerStream = NonNullable<ListenOptions["handlers"]["serverStream"]>[string];

/**
 * Checks that a running process answers or times out each request within `limitMs`, regardless of faults. Requests that
 * the client has abandoned do not count.
 */
export class AnswerCheck {
  readonly #limitMs: number;
  #unanswered = new Set<Unanswered>();
  /** Number of statements refused for lack of memory, for the coverage table. */
  refusals = 0;

  constructor(limitMs: number) {
    this.#limitMs = limitMs;
  }

  /** Wraps the `Net` of a new process to observe client requests. */
  watch(net: Net): Net {
    return {
      connect: (address, options) => net.connect(address, options),
      resolves: (host) => net.resolves(host),
      listen: (address, options) =>
        net.listen(address, options.service === CLIENT_SERVICE ? this.#watchEndpoint(options) : options),
    };
  }

  /** Call when the process has ended: its requests end with it. */
  forget(): void {
    this.#unanswered = new Set();
  }

  /** Call after the process has run for `ranMs` since the last call. */
  look(name: string, ranMs: number): void {
    for (const one of this.#unanswered) {
      one.waitedMs += ranMs;
      if (one.waitedMs > this.#limitMs)
        throw new Violation(
          "every request is answered or timed out",
          `${name} has not answered in ${one.waitedMs} ms: ${one.what}`,
        );
    }
  }

  #watchEndpoint(options: ListenOptions): ListenOptions {
    const { serverStream = {}, duplex = {} } = options.handlers;
    const { Execute, ...otherStreams } = serverStream;
    const { Insert, ...otherDuplex } = duplex;
    if (Execute === undefined || Insert === undefined)
      throw new Error("the client port has no Execute or no Insert method");
    const handlers = {
      ...options.handlers,
      serverStream: { ...otherStreams, Execute: this.#watchExecute(Execute) },
      duplex: {
        ...otherDuplex,
        Insert: (stream: ServedStream, caller: Caller) => Insert(this.#watchInserts(stream), caller),
      },
    };
    return { ...options, handlers };
  }

  #begin(what: string): () => void {
    const unanswered = this.#unanswered;
    const one = { what, waitedMs: 0 };
    unanswered.add(one);
    return () => unanswered.delete(one);
  }

  /** The first message or an error counts as the answer. */
  #watchExecute(execute: ServerStream): ServerStream {
    return (bytes, caller, signal) => {
      const { sql } = decodeMessage(ExecuteRequest, bytes, "execute");
      const answers = execute(bytes, caller, signal);
      if (WAITS_FOR_DROPS.test(sql)) return answers;
      const answered = this.#begin(sql);
      signal.addEventListener("abort", answered, { once: true });
      return this.#passOn(answers, answered);
    };
  }

  async *#passOn(answers: AsyncIterable<Uint8Array>, answered: () => void): AsyncGenerator<Uint8Array> {
    try {
      for await (const message of answers) {
        answered();
        yield message;
      }
    } catch (error) {
      if (error instanceof Error && LACK_OF_MEMORY.test(error.message)) this.refusals++;
      throw error;
    } finally {
      answered();
    }
  }

  #watchInserts(stream: ServedStream): ServedStream {
    // A client that left this node may return and retry an insert while its first attempt is still running here.
    const waiting = new Map<number, (() => void)[]>();
    return {
      get queuedBytes() {
        return stream.queuedBytes;
      },
      drained: () => stream.drained(),
      beforeEnd: (answered) => stream.beforeEnd(answered),
      pause: (paused) => stream.pause(paused),
      close: (error) => stream.close(error),
      onClose: (handler) =>
        stream.onClose((error) => {
          for (const answered of [...waiting.values()].flat()) answered();
          handler(error);
        }),
      onMessage: (handler) =>
        stream.onMessage((message) => {
          for (const { sequence } of decodeMessage(InsertRequests, message, "inserts").requests)
            waiting.set(sequence, [...(waiting.get(sequence) ?? []), this.#begin(`insert ${sequence}`)]);
          handler(message);
        }),
      write: (message) => {
        const { responses } = decodeMessage(InsertResponses, message, "answers to inserts");
        for (const { sequence } of responses) waiting.get(sequence)?.shift()?.();
        return stream.write(message);
      },
    };
  }
}
