import { PathPattern } from "@ringtide/common";
import { DataType } from "@ringtide/tsfile";
import { afterEach, describe, expect, it } from "vitest";
import type { ApplyOutcome } from "../src/api.ts";
import { encodeCommand, markPathsNest } from "../src/commands/commands.ts";
import { Host } from "./support/host.ts";

const hosts: Host[] = [];

afterEach(async () => {
  for (const host of hosts.splice(0)) await host.destroy();
});

async function start(): Promise<Host> {
  const host = await Host.start();
  hosts.push(host);
  return host;
}

function create(host: Host, path: string, pathsNest: boolean): ApplyOutcome | undefined {
  const series = [{ path, type: DataType.INT32, encoding: "", compression: "" }];
  const payload = encodeCommand(undefined, { kind: "createSeries", series });
  markPathsNest(payload, pathsNest);
  return host.append(payload);
}

const all = (host: Host) =>
  Array.from(
    host.engine.schema.match(new PathPattern("root"), { prefix: true }),
    (series) => `${series.device}.${series.measurement}`,
  );

describe("a series below or above another", () => {
  it("is created by entries that allow it, and refused by older entries, also when they are applied again", async () => {
    const host = await start();
    create(host, "root.g.d.s", false);
    expect(create(host, "root.g.d.s.t", false)).toMatchObject({ ok: false, code: "SERIES_EXISTS" });
    expect(create(host, "root.g.d", false)).toMatchObject({ ok: false, code: "SERIES_EXISTS" });
    await host.restart();
    expect(all(host)).toEqual(["root.g.d.s"]);
    expect(create(host, "root.g.d.s.t", true)).toEqual({ ok: true, affected: 1 });
    expect(create(host, "root.g.d", true)).toEqual({ ok: true, affected: 1 });
    expect(create(host, "root.g.d.s", true)).toMatchObject({ ok: false, code: "SERIES_EXISTS" });
    const paths = ["root.g.d", "root.g.d.s", "root.g.d.s.t"];
    expect(all(host)).toEqual(paths);
    await host.restart();
    expect(all(host)).toEqual(paths);
    await host.flushMemtable();
    await host.restart();
    expect(all(host)).toEqual(paths);
  });
});
