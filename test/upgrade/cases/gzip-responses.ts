import { get, type IncomingMessage } from "node:http";
import { buffer } from "node:stream/consumers";
import { gunzipSync } from "node:zlib";
import { expect } from "vitest";
import type { NodeProcess } from "../../robustness/support/node-process.ts";
import type { UpgradeCase } from "../rolling/upgrade-case.ts";

const ROWS = 10_000;
const LINES = Array.from({ length: ROWS }, (_, i) => `m v=${i} ${i}`).join("\n");

/** A client that sets the header by hand, and decompresses without looking at Content-Encoding. */
async function queryAndGunzip({ http }: NodeProcess, rows: number): Promise<string> {
  const query = new URLSearchParams({ db: "gzip_responses", q: `SELECT v FROM m LIMIT ${rows}` });
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    get(`http://${http}/query?${query}`, { headers: { "accept-encoding": "gzip" } }, resolve).on("error", reject);
  });
  return String(gunzipSync(await buffer(response)));
}

/** An upgraded node answers with gzip wherever the release did, also on loopback and for a few KiB. */
export const gzipResponses: UpgradeCase = {
  name: "gzip-responses",
  release: "0.5.0",
  async before({ second: old }) {
    const write = () =>
      fetch(`http://${old.http}/write?db=gzip_responses&precision=s`, { method: "POST", body: LINES });
    await expect.poll(async () => (await write()).status).toBe(204);
  },
  async whileMixed({ first: upgraded, second: old }) {
    for (const rows of [100, ROWS])
      for (const node of [old, upgraded])
        await expect.poll(() => queryAndGunzip(node, rows)).toContain(`,${rows - 1}]]`);
  },
};
