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
    const { edge, centre, settings } = await start();
    centre.maxChunkBytes = 8 * 1024;
    // One block, which takes several chunks.
    edge.group.write(DEVICE, 0, ROWS, Math.sin);
    centre.fault = ({ chunk }) => (chunk !== null && centre.chunks.length === 2 ? "breaks before" : undefined);
    const first = await Sender.open(portsOf(), { ...settings, maxFailures: 1 });
    await expect(first.round(signal)).rejects.toMatchObject({ code: "NET_CLOSED" });
    first.close();
    const taken = (await centre.group.rows(DEVICE)).length;
    expect(taken).toBeGreaterThan(0);
    expect(taken).toBeLessThan(ROWS);

    centre.fault = () => undefined;
    if (which === "other") {
      edge.group.apply({ kind: "deleteData", patterns: [`${DEVICE}.s`], from: 0n, to: 0n });
      await edge.group.close({ feedPosition: 0, news: [], gone: [], flushedMs: 0 });
    }
    const second = await Sender.open(portsOf(), settings);
    expect(await second.round(signal)).toMatchObject({ rows: which === "other" ? ROWS - 1 : ROWS - taken, refused: 0 });
    await second.round(signal);
    second.close();
    await expectSameRows(centre.group, edge.group, DEVICE);
  },
);
