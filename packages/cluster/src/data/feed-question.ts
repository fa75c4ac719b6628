import { ByteReader, ByteWriter, type NodeId } from "@ringtide/common";
import { decodeFeedUpdate, encodeFeedUpdate, type FeedNews } from "@ringtide/engine";
import type { Applied } from "../base/request.ts";

/** What a program asks that copies rows elsewhere: "I have everything up to this border, what comes next?" */
export interface FeedQuestion {
  /** The program runs beside this node. */
  readonly node: NodeId;
  /** It asks this often when there is nothing to copy. */
  readonly everyMs: number;
  /** A random name for the end of a new range. */
  readonly border: number;
  readonly news: FeedNews;
}

/** `elsewhere`: a program beside another node copies the group. */
export type RangeState = "idle" | "range" | "elsewhere";

/** The leader answers the position of the state in this list as the number of affected rows. */
const STATES: readonly RangeState[] = ["idle", "range", "elsewhere"];

export function encodeFeedQuestion({ node, everyMs, border, news }: FeedQuestion): Uint8Array {
  const update = encodeFeedUpdate({ border, flushedMs: 0, news: [news], gone: [] });
  return new ByteWriter(update.length + 32).u53(node).u53(everyMs).bytes(update).finish();
}

export function decodeFeedQuestion(bytes: Uint8Array): FeedQuestion {
  const reader = new ByteReader(bytes, "the question for a range");
  const [node, everyMs] = [reader.u53(), reader.u53()];
  const { border, news, gone } = decodeFeedUpdate(reader.bytes());
  reader.end();
  const [first] = news;
  if (first === undefined || news.length > 1 || gone.length > 0 || border === 0)
    return reader.fail("not one feed and a name for its end");
  return { node, everyMs, border, news: first };
}

export function answerOf(state: RangeState, index: number): Applied {
  return { index, affected: STATES.indexOf(state) };
}

/** What `answerOf` made. */
export function stateIn({ affected }: Applied): RangeState {
  return STATES[affected] ?? "idle";
}
