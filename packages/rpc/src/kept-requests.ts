import type { OutgoingHttpHeaders } from "node:http2";
import { RingtideError } from "@ringtide/common";
import { Incoming } from "./incoming.ts";
import { trailerLines } from "./kept-stream.ts";
import { writeTrailers } from "./messages.ts";
import { type CallHost, endStream, ServedCall } from "./served-call.ts";
import { errorTrailers, OK_TRAILERS } from "./status.ts";

export type Answer = (call: ServedCall, request: Uint8Array) => void;

/** Serves a reused stream, which carries a sequence of single-request calls; see kept-stream.ts. */
export class KeptRequests {
  readonly #first: ServedCall;
  readonly #host: CallHost;
  readonly #answer: Answer;
  readonly #incoming: Incoming;
  #running: ServedCall | undefined;
  /** The running call is the last one: the caller sends no more, or the listener closes. */
  #isLast = false;

  constructor(first: ServedCall, host: CallHost, answer: Answer) {
    this.#first = first;
    this.#host = host;
    this.#answer = answer;
    const { stream } = first;
    this.#incoming = new Incoming(stream, {
      maxMessageBytes: host.maxMessageBytes,
      gzip: first.requestGzip,
      message: (request) => this.#begin(request),
      failed: (error) => this.#refuse(error),
    });
    stream.on("end", () => this.#end(OK_TRAILERS));
    stream.on("close", () => {
      this.#running?.lost();
      this.#running = undefined;
    });
  }

  /** True while a response, including its final status, is still being sent. */
  get isAnswering(): boolean {
    // `writableFinished` would be too early: Node sends the last status after that.
    return this.#running !== undefined || (this.#isLast && this.#first.stream.state.localClose !== 1);
  }

  /** True when the data so far ends in the middle of a request. */
  get isInsideMessage(): boolean {
    return this.#incoming.isInsideMessage;
  }

  /** Called when the listener closes. Later requests are rejected with `reason`. */
  stop(reason: Error): void {
    this.#end(errorTrailers(reason));
  }

  #begin(request: Uint8Array): void {
    if (this.#isLast) return;
    const { stream, caller, gzip } = this.#first;
    if (this.#running !== undefined)
      throw new RingtideError("FRAME_MALFORMED", "a request arrived before the previous call had ended");
    // The first request was admitted with the stream. Later ones arrive only after headers were sent.
    if (stream.headersSent) this.#host.admit(caller);
    const call = new ServedCall(stream, caller, this.#host, gzip, (trailers) => this.#ended(call, trailers));
    this.#running = call;
    this.#answer(call, request);
  }

  #ended(call: ServedCall, trailers: OutgoingHttpHeaders): void {
    if (this.#running !== call || call.stream.closed) return; // the caller no longer waits
    this.#running = undefined;
    if (this.#isLast) {
      endStream(call.stream, trailers);
      return;
    }
    call.begin(); // a call that failed immediately has no headers yet
    writeTrailers(call.stream, trailerLines(trailers));
  }

  /** Ends the stream: immediately if it is idle, otherwise after the running call. */
  #end(trailers: OutgoingHttpHeaders): void {
    this.#isLast = true;
    if (this.#running === undefined) endStream(this.#first.stream, trailers);
  }

  /** Fails the stream when the rest of its data cannot be parsed. */
  #refuse(error: Error): void {
    this.#isLast = true;
    const call = this.#running ?? this.#first;
    call.onCut?.(error);
    call.fail(error);
  }
}
