import { createDisk, systemClock } from "@ringtide/common/node";
import { NEWEST_ENCODER_VERSION, openBlock, typeChangeFor } from "@ringtide/tsfile";
import type { FeedPosition, ImportItem, RangePlace } from "../../src/api.ts";
import { encodeCommand } from "../../src/commands/commands.ts";
import { isSamePosition } from "../../src/feeds/feed.ts";
import { RangeReader } from "../../src/snapshot/range-reader.ts";
import { GROUP, Host, SLOT_STRATEGY } from "./host.ts";
import { partsOf } from "./parts.ts";
import type { SeededRandom } from "./random.ts";

/** A sync target: a group of another cluster that imports the rows of a group here. */
export class Copy {
  readonly host: Host;
  readonly #random: SeededRandom;
  readonly #feed: number;
  /** The feed position up to which the target has everything. */
  has: FeedPosition | undefined;
  /** Where the last range was interrupted. */
  #noted: { readonly end: FeedPosition; readonly cut: number; readonly place: RangePlace } | undefined;

  private constructor(host: Host, random: SeededRandom, feed: number) {
    this.host = host;
    this.#random = random;
    this.#feed = feed;
  }

  static async start(random: SeededRandom, feed: number): Promise<Copy> {
    return new Copy(await Host.start(), random, feed);
  }

  /** Imports a range that a replica has written to `directory`. With `breaksOff`, imports only part of it. */
  async take(directory: string, end: FeedPosition, { breaksOff = false } = {}): Promise<void> {
    const options = { disk: createDisk(), clock: systemClock, group: GROUP, directory, slotStrategy: SLOT_STRATEGY };
    const reader = await RangeReader.open({ ...options, blockRows: 32, encoderVersion: NEWEST_ENCODER_VERSION });
    const { cut } = reader;
    const whole = await Array.fromAsync(reader.items({ after: this.#placeIn(end, cut) }));
    // Items that are too large for the other cluster are divided.
    const items = whole.flatMap((item) => (this.#random.chance(20) ? partsOf(item, this.#random) : [item]));
    for (let at = 0; at < items.length; ) {
      if (breaksOff && this.#random.chance(20)) return;
      const first = items[at] as ImportItem;
      const chunk = items.slice(at, at + 1 + this.#random.below(4)).filter(({ kind }) => kind === first.kind);
      this.#import(end, cut, chunk);
      // Responses get lost, and then the same items are resent.
      if (this.#random.chance(10)) this.#import(end, cut, chunk);
      if (this.#random.chance(5)) await this.host.restart();
      if (this.#random.chance(5)) await this.host.flushMemtable();
      at += chunk.length;
      this.#noted = { end, cut, place: (chunk.at(-1) as ImportItem).place };
    }
    if (!breaksOff) this.has = end;
  }

  /** Returns the position to resume at. A partly imported device restarts if its blocks may differ. */
  #placeIn(end: FeedPosition, cut: number): RangePlace | undefined {
    if (this.#noted === undefined || !isSamePosition(this.#noted.end, end)) return undefined;
    const { place } = this.#noted;
    return cut === this.#noted.cut ? place : { ...place, minor: 0 };
  }

  #import(feedPosition: FeedPosition, cut: number, items: readonly ImportItem[]): void {
    const { schema, appliedIndex: examinedIndex } = this.host.engine;
    for (const item of items) {
      if (item.kind !== "series" && item.kind !== "rows") continue;
      for (const [i, measurement] of item.measurements.entries()) {
        const own = schema.find(item.device, measurement);
        const change = own && typeChangeFor(own.type, item.kind === "rows" ? openBlock(item.block).type(i) : item.type);
        if (own !== undefined && change !== undefined)
          this.host.append(encodeCommand(undefined, { kind: "widenSeries", change, series: [own], examinedIndex }));
      }
    }
    const origin = { feed: this.#feed, group: GROUP };
    const outcome = this.host.append(
      encodeCommand(undefined, { kind: "import", origin, feedPosition, cut, splits: [], items }),
    );
    if (outcome?.ok !== true) throw new Error(`the copy refuses what the group has: ${outcome?.message}`);
  }
}
