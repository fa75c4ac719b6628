import { writeFileSync } from "node:fs";
import { freePort } from "@ringtide/testkit/testing";
import pg from "pg";
import { expect, it, onTestFinished } from "vitest";
import { LocalCluster } from "../../support/local-cluster.ts";
import { isAlive, PROJECT, runScript } from "../../support/scripts.ts";
import { textRows } from "./support.ts";

const TEXT_FILE = `${PROJECT}/LICENSE`;

it.each([
  [["--listen", "15432"], "expected HOST:PORT"],
  [["--engine-memory", "512"], "at least 256MiB"],
  [["--max-engines", "many"], "--max-engines must be a positive integer"],
  [["--timeout", "3000000000"], "--timeout must be at most"],
  [["--files", TEXT_FILE], "is not a directory"],
  [["--listen-cert", TEXT_FILE], "listen-key"],
  [["--listen-cert", TEXT_FILE, "--listen-key", TEXT_FILE], "matching PEM files"],
])("the gateway refuses %j", async (flags, message) => {
  const finished = await runScript("tables.sh", ["-p", `${await freePort()}`, ...flags]);
  expect(finished).toMatchObject({ code: 1, err: expect.stringContaining(message) });
});

it("a local cluster starts one gateway, stops it, and starts it again on the same port", async () => {
  const cluster = new LocalCluster();
  onTestFinished(() => cluster.destroy());
  await cluster.create(1);
  const taken = cluster.node(1).rpc.split(":")[1] ?? "";
  await expect(cluster.control("start", "--tables", "--tables-port", taken)).rejects.toThrow("ADDRESS_IN_USE");

  const port = await freePort();
  await cluster.control("start", "--tables", "--tables-port", `${port}`);
  const pid = cluster.state.tables?.pid as number;
  await cluster.control("start", "--tables");
  expect(cluster.state.tables?.pid).toBe(pid);
  await cluster.control("stop");
  expect(isAlive(pid)).toBe(false);

  const { out } = await runScript("local-cluster.sh", ["start", "--tables", "--dir", cluster.directory]);
  expect(out).toContain(`postgresql://root@127.0.0.1:${port}/ringtide`);
  writeFileSync(`${cluster.directory}/files/assets.csv`, "pump,maker\np1,Acme\n");
  const client = new pg.Client(`postgresql://root:root@127.0.0.1:${port}/ringtide`);
  await client.connect();
  onTestFinished(() => client.end());
  expect(await textRows(client, "SELECT maker FROM assets")).toEqual([["Acme"]]);
});
