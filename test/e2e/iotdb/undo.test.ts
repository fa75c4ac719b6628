import { expect, it, onTestFinished } from "vitest";
import { IotdbClient } from "../../support/iotdb-client.ts";
import { sharedCluster } from "../../support/shared-cluster.ts";

const undoIn = (text: string | null | undefined) => /UNDO DELETION \d+/.exec(text ?? "")?.[0] ?? "none";

it.each(["V_0_13", "V_1_0"] as const)(
  "an IoTDB client of %s undoes a deletion that it sent without SQL",
  async (version) => {
    const [node] = (await sharedCluster()).nodes;
    const client = await IotdbClient.connect(node?.iotdb ?? "", version);
    onTestFinished(() => client.close());
    await client.execute("INSERT INTO root.undo.d(time, s) VALUES (1, 1)");
    const { code, message } = await client.call("deleteData", {
      request: { paths: ["root.undo.d.s"], from: 0n, to: 5n },
    });
    expect(code).toBe(200);
    expect((await client.execute("SHOW DELETIONS")).status.code).toBe(200);
    const list = await fetch(`http://${node?.http}/sql?q=SHOW+DELETIONS`);
    expect(await list.text()).toContain("deleteData root.undo.d.s from 0 to 5");
    const { status } = await client.execute(undoIn(message));
    expect(status).toMatchObject({ code: 200, message: expect.stringContaining("restored 1 point") });
  },
);

it("an IoTDB client cannot delete everything with a bound in another unit", async () => {
  const [node] = (await sharedCluster()).nodes;
  const client = await IotdbClient.connect(node?.iotdb ?? "", "V_1_0");
  onTestFinished(() => client.close());
  await client.execute("INSERT INTO root.undo.units(time, s) VALUES (1780028800000, 1)");
  const remove = (from: bigint, to: bigint) =>
    client.call("deleteData", { request: { paths: ["root.undo.units.s"], from, to } });
  const refusals = [
    await remove(1_790_000_000n, 2n ** 63n - 1n),
    await remove(0n, 1_770_000_000_000_000_000n),
    (await client.execute("DELETE FROM root.undo.units.s WHERE time > 1790000000")).status,
    (await client.execute("DELETE FROM root.undo.units.s WHERE time < 1770000000000000")).status,
  ];
  for (const { message } of refusals) expect(message).toContain("is probably mistyped");
  const { status } = await client.execute("DELETE FROM root.undo.units.s WHERE time > +1790000000");
  expect(status.code).toBe(200);
  expect((await remove(0n, 2n ** 63n - 1n)).code).toBe(200);
});

it("the REST API sends the UNDO statement in a header, because programs compare the body", async () => {
  const [node] = (await sharedCluster()).nodes;
  const post = (sql: string) =>
    fetch(`http://${node?.http}/rest/v2/nonQuery`, { method: "POST", body: JSON.stringify({ sql }) });
  await post("INSERT INTO root.undo.rest(time, s) VALUES (1, 1)");
  const response = await post("DELETE FROM root.undo.rest.s");
  expect(await response.json()).toEqual({ code: 200, message: "SUCCESS_STATUS" });
  expect(await (await post(undoIn(response.headers.get("ringtide-notes")))).text()).toContain("restored 1 point");
});
