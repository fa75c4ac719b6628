import { expect, it } from "vitest";
import { Sender } from "../src/index.ts";
import { portsOf, useClusters } from "./support/clusters.ts";
import { expectSameRows } from "./support/same-rows.ts";

const start = useClusters();
const { signal } = new AbortController();
const DEVICE = "root.sg.d";
const ROWS = 4000;

it.each(["the same", "other"])(
  "loses no row of a partly delivered last block when a new client reads %s files",
  async (which) => {
    const { source, target, settings } = await start();
    target.maxChunkBytes = 8 * 1024;
    // One block, which takes several chunks.
    source.group.write(DEVICE, 0, ROWS, Math.sin);
    target.fault = ({ chunk }) => (chunk !== null && target.chunks.length === 2 ? "breaks before" : undefined);
    const first = await Sender.open(portsOf(), { ...settings, maxFailures: 1 });
    await expect(first.round(signal)).rejects.toMatchObject({ code: "NET_CLOSED" });
    first.close();
    const taken = (await target.group.rows(DEVICE)).length;
    expect(taken).toBeGreaterThan(0);
    expect(taken).toBeLessThan(ROWS);

    target.fault = () => undefined;
    if (which === "other") {
      source.group.apply({ kind: "deleteData", patterns: [`${DEVICE}.s`], from: 0n, to: 0n });
      await source.group.close({ feedPosition: 0, news: [], gone: [], flushedMs: 0 });
    }
    const second = await Sender.open(portsOf(), settings);
    expect(await second.round(signal)).toMatchObject({ rows: which === "other" ? ROWS - 1 : ROWS - taken, refused: 0 });
    await second.round(signal);
    second.close();
    await expectSameRows(target.group, source.group, DEVICE);
  },
);
