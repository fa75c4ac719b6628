import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { freePort } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import type { LocalCluster } from "../../support/local-cluster.ts";

export function alertScenarios(cluster: LocalCluster): void {
  it("sends an alert to a webhook after its pause, and resolves it when its rule is dropped", async () => {
    const received: unknown[] = [];
    const port = await freePort();
    const webhook = createServer((request, response) => {
      void json(request).then((body) => {
        received.push(body);
        response.end();
      });
    });
    onTestFinished(() => void webhook.close());
    await once(webhook.listen(port, "127.0.0.1"), "listening");
    writeFileSync(`${cluster.directory}/alert-receivers.json`, `{"ops": {"webhook": "http://127.0.0.1:${port}/"}}`);
    const db = await cluster.connect();
    await db.run(
      "INSERT INTO root.alerted.oven(time, t) VALUES (now(), 95)",
      "CREATE ALERT hot ON root.alerted.* WHEN max_value(t) > 90 OVER 1h EVERY 1s",
      "PAUSE ALERT hot INSTANCE 'root.alerted.oven' FOR 1h",
      "CREATE OR REPLACE ALERT hot ON root.alerted.* WHEN max_value(t) > 90 OVER 1h EVERY 1s NOTIFY ops",
    );
    await expect.poll(() => db.rows("SHOW FIRING ALERTS")).toHaveLength(1);
    expect(received).toEqual([]);
    await db.run("RESUME ALERT hot");
    const labels = { alertname: "hot", device: "root.alerted.oven" };
    await expect.poll(() => received[0]).toMatchObject({ alerts: [{ status: "firing", labels }] });
    expect(await db.rows("SHOW FIRING ALERTS")).toEqual([
      ["hot", labels.device, expect.any(String), "max_value(t) = 95", null],
    ]);
    await db.run("DROP ALERT hot");
    await expect.poll(() => received.at(-1)).toMatchObject({ alerts: [{ status: "resolved", labels }] });
    expect(await db.rows("SHOW ALERTS")).toEqual([]);
  });
}
