import { BodyWrite } from "../src/lines/body.ts";
import { ExportFile } from "../src/lines/export-file.ts";
import { NameCache } from "../src/lines/name-cache.ts";
import { RecentLines } from "../src/lines/recent-lines.ts";
import { BatchWriter } from "../src/rows/batch-writer.ts";
import type { TestNode } from "./mqtt/support.ts";

/** Writes line protocol with times in milliseconds. Returns the messages for the refused values. */
export type LineWriter = (database: string, ...lines: readonly string[]) => Promise<readonly string[]>;

export async function lineWriter(node: TestNode): Promise<LineWriter> {
  const serving = node.host.serving();
  const logIn = serving.sessions.logIn({ user: "root", password: "root", from: "client:1", endpoint: "influx" });
  const caller = { node: serving, principal: await node.run(logIn), logInMs: 0 };
  const writer = new BatchWriter(node.host, "line");
  return async (database, ...lines) => {
    async function* chunks(): AsyncGenerator<Uint8Array> {
      yield new TextEncoder().encode(`${lines.join("\n")}\n`);
    }
    const parts = { host: node.host, cache: new NameCache(), recentLines: () => new RecentLines(), writer };
    const report = await node.run(new BodyWrite(parts, caller, new ExportFile(database, ""), "ms").run(chunks()));
    return report.first.map(({ message }) => message);
  };
}
