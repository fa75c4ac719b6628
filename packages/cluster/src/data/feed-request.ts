import { ByteReader, ByteWriter, type NodeId } from "@ringtide/common";
import { decodeFeedUpdate, encodeFeedUpdate, type FeedNews } from "@ringtide/engine";
import type { Applied } from "../base/request.ts";

/** A change feed request: a consumer reports its feed position and asks for the next change range. */
export interface FeedRequest {
  /** The node on which the consumer runs. */
  readonly node: NodeId;
  /** The consumer's polling interval while there are no changes. */
  readonly everyMs: number;
  /** A random name for the feed position that ends a new range. */
  readonly feedPosition: number;
  readonly news: FeedNews;
}

/** `elsewhere` means that a consumer on another node is copying the group. */
export type RangeState = "idle" | "range" | "elsewhere";

/** The leader returns a state's index in this list as the number of affected rows. */
const STATES: readonly RangeState[] = ["idle", "range", "elsewhere"];

export function encodeFeedRequest({ node, everyMs, feedPosition, news }: FeedRequest): Uint8Array {
  const update = encodeFeedUpdate({ feedPosition, flushedMs: 0, news: [news], gone: [] });
  return new ByteWriter(update.length + 32).u53(node).u53(everyMs).bytes(update).finish();
}

export function decodeFeedRequest(bytes: Uint8Array): FeedRequest {
  const reader = new ByteReader(bytes, "change range request");
  const [node, everyMs] = [reader.u53(), reader.u53()];
  const { feedPosition, news, gone } = decodeFeedUpdate(reader.bytes());
  reader.end();
  const [first] = news;
  if (first === undefined || news.length > 1 || gone.length > 0 || feedPosition === 0)
    return reader.fail("the request needs exactly one feed and a name for the range's end");
  return { node, everyMs, feedPosition, news: first };
}

export function answerOf(state: RangeState, index: number): Applied {
  return { index, affected: STATES.indexOf(state) };
}

/** The inverse of `answerOf`. */
export function stateIn({ affected }: Applied): RangeState {
  return STATES[affected] ?? "idle";
}
