/* Consumes a subscription: fetches its batches, and converts their values. */

import { abortWith, hexBytes, RingtideError } from "@ringtide/common";
import {
  decodeMessage,
  encodeMessage,
  type GapCause,
  JsonResponse,
  lacksMethod,
  NextChangesRequest,
  type SentChange,
  type SentChanges,
  type SentValue,
} from "@ringtide/proto";
import type { NodeLink } from "./node-link.ts";
import type { ResultColumn, ResultValue } from "./result.ts";
import { type Attempt, type RetryPolicy, withRetries } from "./retries.ts";
import { jsTime } from "./time.ts";

export interface SubscribeOptions {
  /** The token of the last batch that was applied. Default: resume at the position that the cluster has saved. */
  readonly token?: string | undefined;
  /** Ends the loop once there are no further changes, instead of waiting for them. */
  readonly endsWhenCaughtUp?: boolean;
  /** The limit on the size of a batch as JSON, from 256 bytes to 1 MiB, which is the default. */
  readonly maxBytes?: number;
  readonly signal?: AbortSignal;
}

export interface ChangedRow {
  readonly device: string;
  /** A number if that is exact, otherwise a bigint. */
  readonly time: number | bigint;
  /** In the order of `columns`. Null means that the change says nothing about that point. */
  readonly values: readonly ResultValue[];
}

/** Both ends are inclusive. Each is a number if that is exact, otherwise a bigint. */
interface ChangedTimes {
  readonly from: number | bigint;
  readonly to: number | bigint;
}

export type Change =
  /** Insert these points, or overwrite them. */
  | { readonly kind: "rows"; readonly columns: readonly ResultColumn[]; readonly rows: readonly ChangedRow[] }
  /** Delete the points of these measurements in all these devices. */
  | ({
      readonly kind: "delete";
      readonly devices: readonly string[];
      readonly measurements: readonly string[];
    } & ChangedTimes)
  /** Changes in this range may be missing. Without `devices`, that concerns the whole pattern. */
  | ({ readonly kind: "gap"; readonly cause: GapCause; readonly devices: readonly string[] | null } & ChangedTimes);

export interface ChangeBatch {
  /** At least one. Apply them in this order. */
  readonly changes: readonly Change[];
  /** Continues after this batch, as `SubscribeOptions.token`. */
  readonly token: string;
}

interface Consumer extends SubscribeOptions {
  readonly name: string;
  readonly session: number;
  /** See `NextChangesRequest` in client.proto. */
  readonly id: number;
  readonly policy: RetryPolicy;
  readonly sessionClosed: AbortSignal;
}

/** Short, because the wait counts toward the time in which a failed call is retried. */
const WAIT_MS = 5000;
/** Longer than a node ever takes to respond. */
const CALL_TIMEOUT_MS = 120_000;

export async function* changeBatches(consumer: Consumer): AsyncGenerator<ChangeBatch, void, undefined> {
  const { sessionClosed, endsWhenCaughtUp = false } = consumer;
  const signal = AbortSignal.any([sessionClosed, ...(consumer.signal === undefined ? [] : [consumer.signal])]);
  const policy = { ...consumer.policy, signal, retryTimeoutMs: consumer.policy.retryTimeoutMs + WAIT_MS };
  let { token = "" } = consumer;
  let isCaughtUp = false;
  try {
    for (;;) {
      const request = encodeMessage(NextChangesRequest, {
        session: consumer.session,
        subscription: consumer.name,
        ack: token,
        waitMs: endsWhenCaughtUp ? 0 : WAIT_MS,
        consumer: consumer.id,
        maxBytes: consumer.maxBytes ?? 0,
      });
      const attempt = (link: NodeLink): Attempt<SentChanges> => ask(link, request, signal);
      const sent = await withRetries(policy, {
        preferred: () => undefined,
        attempt,
        hasEffect: false,
        mayOverlap: true,
      });
      // That call has only acknowledged the last batch. Under steady writes, no batch would ever be empty.
      if (isCaughtUp) return;
      token = sent.token;
      isCaughtUp = endsWhenCaughtUp && !sent.hasMore;
      if (sent.changes.length > 0) yield { changes: sent.changes.map(changeOf), token };
      else if (isCaughtUp) return;
    }
  } catch (error) {
    if (sessionClosed.aborted) return;
    signal.throwIfAborted();
    throw error;
  }
}

function ask(link: NodeLink, request: Uint8Array, signal: AbortSignal): Attempt<SentChanges> {
  const call = new AbortController();
  const unlink = abortWith(call, signal);
  const receive = async (): Promise<SentChanges> => {
    let json: string | undefined;
    try {
      const options = { timeoutMs: CALL_TIMEOUT_MS, signal: call.signal };
      for await (const message of link.calls.serverStream("NextChanges", request, options))
        json = decodeMessage(JsonResponse, message, "changes of a subscription").json;
    } catch (error) {
      if (!lacksMethod(error, "/NextChanges")) throw error;
      throw new RingtideError(
        "UNSUPPORTED",
        `${link.address} runs a release without subscriptions: upgrade the cluster`,
      );
    } finally {
      unlink();
    }
    if (json === undefined) throw new RingtideError("NET_CLOSED", "the response ended before its changes");
    return JSON.parse(json) as SentChanges;
  };
  return { response: receive(), cancel: (reason) => call.abort(reason) };
}

function changeOf(sent: SentChange): Change {
  if (sent.kind !== "rows") return { ...sent, from: timeOf(sent.from), to: timeOf(sent.to) };
  const { columns } = sent;
  const rows = sent.rows.map(([device, time, ...values]) => ({
    device,
    time: timeOf(time),
    values: values.map((value, at) => typedValue(value, columns[at]?.type)),
  }));
  return { kind: "rows", columns, rows };
}

function timeOf(text: string): number | bigint {
  return jsTime(BigInt(text));
}

/** Returns the value as a query would. */
function typedValue(value: SentValue, type: string | undefined): ResultValue {
  if (value === null) return null;
  switch (type) {
    case "INT64":
    case "TIMESTAMP":
      return BigInt(value);
    case "DOUBLE":
      return Number(value);
    case "FLOAT":
      return Math.fround(Number(value));
    case "BLOB":
      return hexBytes(String(value).slice("0x".length));
    default:
      return value;
  }
}
