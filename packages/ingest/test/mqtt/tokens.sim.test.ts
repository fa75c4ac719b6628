import { expect, it } from "vitest";
import { publish, TestNode } from "./support.ts";

it("each connection ends with its own token, also an idle one at the expiry", async () => {
  const node = await TestNode.start();
  await node.sql("CREATE USER anna 'a password'");
  await node.sql("GRANT USER anna PRIVILEGES INSERT_TIMESERIES ON root.mqtt");
  const connectWith = async (name: string, lifetime: string) => {
    const { rows } = await node.sql(`CREATE TOKEN ${name} FOR USER anna EXPIRES ${lifetime}`);
    const password = Buffer.from(String(rows[0]?.values[0]));
    const client = await node.connect({ protocolVersion: 5, keepalive: 0, username: "anna", password });
    expect(await client.ask(publish(`${name}/v`, "1"))).toMatchObject({ cmd: "puback", reasonCode: 0 });
    return client;
  };
  const kept = await connectWith("kept", "NEVER");
  const expiresMs = node.nowMs + 20_000;
  const clients = [kept, await connectWith("brief", "20s"), await connectWith("old", "NEVER")];
  const ended = () => clients.map(({ isEnded }) => isEnded);

  await node.sql("ALTER USER anna SET PASSWORD 'another password'");
  await node.sql("DROP TOKEN old FOR USER anna");
  await node.cluster.run(2000);
  expect(ended()).toEqual([false, false, true]);
  await node.cluster.run(expiresMs + 2000 - node.nowMs);
  expect(ended()).toEqual([false, true, true]);
  expect(await kept.ask(publish("kept/v", "2"))).toMatchObject({ cmd: "puback", reasonCode: 0 });
});
