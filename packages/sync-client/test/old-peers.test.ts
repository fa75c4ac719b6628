import { expect, it, onTestFinished } from "vitest";
import { Sender } from "../src/index.ts";
import { portsOf, useClusters } from "./support/clusters.ts";

const start = useClusters();
const { signal } = new AbortController();

it.each([
  ["a target whose upgrade is held", "0.6.0", 3],
  ["a local node of 0.5.0", "0.5.0", 4],
])("refuses %s, and sends the waiting rows after the upgrade", async (_, version, protocol) => {
  const { source, target, settings } = await start();
  const sender = await Sender.open(portsOf(), settings);
  onTestFinished(() => sender.close());
  source.group.write("root.sg.d", 0, 10);
  expect(await sender.round(signal)).toMatchObject({ rows: 10 });
  source.group.write("root.sg.d", 10, 10);
  source.version = version;
  target.protocol = protocol;
  await expect(sender.round(signal)).rejects.toMatchObject({ code: "RELEASE_TOO_OLD" });
  source.version = "0.6.0";
  target.protocol = 4;
  expect(await sender.round(signal)).toMatchObject({ rows: 10 });
});
