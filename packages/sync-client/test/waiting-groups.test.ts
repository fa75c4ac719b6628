import { RingtideError } from "@ringtide/common";
import { expect, it } from "vitest";
import { Sender } from "../src/index.ts";
import { portsOf, useClusters } from "./support/clusters.ts";
import { GROUP, Group } from "./support/group.ts";

const start = useClusters();
const { signal } = new AbortController();

it("continues with other groups when one is refused and the node cannot serve another", async () => {
  const { source, target, settings } = await start();
  source.group.write("root.sg.d0", 0, 10);
  const others = [await Group.start(GROUP + 1), await Group.start(GROUP + 2)];
  for (const [i, one] of others.entries()) {
    source.groups.set(GROUP + 1 + i, one);
    one.write(`root.sg.d${i + 1}`, 0, 10);
  }
  let group = 0;
  target.fault = ({ range, chunk }) => {
    group = range?.group ?? group;
    return chunk !== null && group === GROUP ? { refuses: new RingtideError("NO_PERMISSION", "not that") } : undefined;
  };
  source.intercept = (command) => {
    if (command.do === "link" && command.group === GROUP + 1)
      throw new RingtideError("DISK_CORRUPT", "a file is damaged");
    return undefined;
  };
  const sender = await Sender.open(portsOf(), { ...settings, maxFailures: 2 });
  await expect(sender.round(signal)).rejects.toMatchObject({ code: "NO_PERMISSION" });
  expect(target.group.engine.schema.find("root.sg.d2", "s")).toBeDefined();
  sender.close();
});

it("ends soon when it is stopped", async () => {
  const { source, settings } = await start();
  source.group.write("root.sg.d0", 0, 10);
  for (let i = 1; i < 6; i++) {
    const one = await Group.start(GROUP + i);
    source.groups.set(GROUP + i, one);
    one.write(`root.sg.d${i}`, 0, 10);
  }
  const stop = new AbortController();
  let from = 0;
  source.onLink = () => {
    if (from === 0) from = source.asked.length;
    stop.abort(new RingtideError("SHUTTING_DOWN", "stopped"));
  };
  const sender = await Sender.open(portsOf(), settings);
  await expect(sender.round(stop.signal)).rejects.toMatchObject({ code: "SHUTTING_DOWN" });
  expect(source.asked.slice(from)).not.toContain("link");
  sender.close();
});
