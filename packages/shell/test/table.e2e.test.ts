import { startTestNode } from "@ringtide/cli/test-node";
import { tabletFromArrays } from "@ringtide/client";
import { checksSpeed } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import type { Format } from "../src/printer.ts";
import { runStatement } from "../src/statement.ts";
import { Printed } from "./support.ts";

it.runIf(checksSpeed)("takes about as much CPU time as CSV", async () => {
  const node = await startTestNode();
  onTestFinished(() => node.end());
  const times = Array.from({ length: 10_000 }, (_, i) => i);
  const columns = Array.from({ length: 9 }, (_, i) => ({ name: `s${i}`, type: "DOUBLE" as const, values: times }));
  await node.session.insert(tabletFromArrays({ device: "root.t.d", times, columns }));
  const cpuMs = async (format: Format) => {
    const before = process.cpuUsage();
    await runStatement(
      node.session,
      "SELECT * FROM root.t.d",
      new Printed().options(format),
      new AbortController().signal,
    );
    return process.cpuUsage(before).user / 1000;
  };
  await cpuMs("csv"); // the first result includes the time to compile the code
  expect(await cpuMs("table")).toBeLessThan(8 * (await cpuMs("csv")));
});
