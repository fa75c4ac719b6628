/** What the page Connect counts for MQTT and IoTDB's REST API. It needs a node with fresh counters. */
import { once } from "node:events";
import { connect } from "node:net";
import { addressOf } from "@ringtide/cli";
import { expect, it, onTestFinished } from "vitest";
import { endTestCluster, startTestCluster } from "../../support/cluster.ts";
import { publishAs } from "../../support/mqtt-publisher.ts";
import { send, urlOf } from "../http/support.ts";
import { hasChromium, openConsole, screenshot } from "./support.ts";
import { card, rowsOf } from "./tables.ts";

it.skipIf(!hasChromium)("Connect counts rejected points, unreadable messages and refused requests apart", async () => {
  const cluster = await startTestCluster({ nodes: 1 });
  onTestFinished(() => endTestCluster(cluster));
  const mqtt = addressOf(cluster.nodes[0]?.mqtt ?? "");
  for (const payload of ['{"a": 1, "b": 2}', '{"a": "x", "b": "y", "c": 3}', '{"a": '])
    await publishAs(mqtt, "root", "root", payload, "hall/oven");
  // A client that was given the wrong port.
  await once(connect(mqtt).end("GET / HTTP/1.1\r\n\r\n").resume(), "close");

  const rest = (name: string, body: object) => send(`${urlOf(cluster)}/rest/v2/${name}`, JSON.stringify(body));
  const tablet = { device: "root.rest.d", timestamps: [1, 2, 3], measurements: ["s"] };
  await rest("insertTablet", { ...tablet, data_types: ["INT32"], values: [[1, "x", 3]] });
  await rest("insertTablet", { ...tablet, data_types: ["TEXT"], values: [["a", "b", "c"]] });
  await rest("nonQuery", { sql: "INSERT INTO root.rest.d(time, s, t) VALUES (4, 'x', 1), (5, 'y', 2)" });
  await rest("query", { sql: "SELEC 'private'" });

  const page = await openConsole(cluster, { fragment: "#/connect" });
  await page.getByRole("table", { name: "Protocols" }).waitFor();
  await card(page, "What has arrived").scrollIntoViewIfNeeded();
  await screenshot(page, "connect-mqtt-rest");
  expect((await rowsOf(page, "Protocols")).map((row) => row.split(" | ").slice(0, 4).join(" | "))).toEqual([
    "MQTT | 3 points | 2 points and 1 unreadable message or part | 1",
    "IoTDB's REST API | 4 points | 6 points | 1",
  ]);
  const reasons = (await rowsOf(page, "Rejections and adjustments")).join("\n");
  expect(reasons).toContain("did you mean SELECT?");
  expect(reasons, "other users do not see the statement").not.toContain("private");
});
