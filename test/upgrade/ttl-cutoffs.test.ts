import { connect } from "@ringtide/client";
import { expect, it, onTestFinished } from "vitest";
import { NO_TIMEOUTS } from "../support/cluster.ts";
import { hasSwitchedTo, releasedNodes } from "./support/released-nodes.ts";
import { PREVIOUS } from "./support/releases.ts";

const DEVICES = Array.from({ length: 12 }, (_, i) => `d${i}`);

it("replicas of the release hide the same rows when a query sends only the TTLs of its paths", async () => {
  const { nodes } = await releasedNodes(PREVIOUS.commit);
  await Promise.all(nodes.map((node) => node.startAs("released")));
  await expect.poll(() => hasSwitchedTo(PREVIOUS.clusterVersion, nodes)).toBe(true);
  await nodes[0]?.stop();
  await nodes[0]?.startAs("today");
  const sessions = await Promise.all(nodes.map((node) => connect({ addresses: [node.rpc], ...NO_TIMEOUTS })));
  onTestFinished(async () => void (await Promise.all(sessions.map((session) => session.close()))));
  const [today] = sessions;
  for (const database of ["a", "b"])
    for (const device of DEVICES)
      await today?.execute(`INSERT INTO root.${database}.${device}(time, s) VALUES (1, 1), (now(), 2)`);
  for (const ttl of ["root.** 1d", "root.b INF", "root.b.d3 1d", "root.a.d4 INF"])
    await today?.execute(`SET TTL TO ${ttl}`);

  const isExpired = (database: string, device: string): boolean =>
    database === "a" ? device !== "d4" : device === "d3";
  for (const session of sessions)
    for (const database of ["a", "b"])
      for (const device of DEVICES) {
        const rows = await (await session.execute(`SELECT s FROM root.${database}.${device}`)).toArray();
        expect(rows, `${database}.${device}`).toHaveLength(isExpired(database, device) ? 1 : 2);
      }
});
