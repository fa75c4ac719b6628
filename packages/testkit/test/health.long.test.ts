import { type DoctorReport, fetchStatus, type OperatorCommand, operate, type PendingReport } from "@ringtide/client";
import { parseAddress } from "@ringtide/common";
import { clientAddress, type SimClusterOptions } from "@ringtide/testkit";
import { expect, it } from "vitest";
import { backingUp } from "../../../test/support/backing-up.ts";

async function started(options: Partial<SimClusterOptions>) {
  const site = await backingUp(options);
  const { cluster, during } = site;
  const access = { net: site.process.net };
  const addressOf = (position: number) => parseAddress(clientAddress(cluster.node(position).name));
  const ask = <T>(command: OperatorCommand, position = 0) => during(operate<T>(addressOf(position), command, access));
  const doctor = async (position = 0) => {
    const { problems, tolerableFailures } = await ask<DoctorReport>({ do: "doctor" }, position);
    return { tolerableFailures, texts: Object.fromEntries(problems.map(({ problem, text }) => [problem, text])) };
  };
  const wait = async (position = 0) => {
    let report = await ask<PendingReport>({ do: "pending" }, position);
    for (let round = 0; round < 120 && report.pending.length > 0; round++)
      report = await ask({ do: "pending" }, position);
    expect(report.pending).toEqual([]);
    return report.tolerableFailures;
  };
  const addNode = async () => {
    const added = cluster.addNode();
    added.renew({ replace: false });
    added.start();
    await cluster.runUntil(() => added.state === "runs", 60_000, "the node has joined");
  };
  await wait();
  return { ...site, ask, doctor, wait, addNode, status: () => during(fetchStatus(addressOf(0), access)) };
}

it("a single node that grows to three replicas is under-replicated until it may really fail", async () => {
  const { cluster, ask, doctor, wait, addNode, status, connect } = await started({ nodes: 1 });
  expect((await doctor()).texts).not.toHaveProperty("under-replicated");
  await addNode();
  await addNode();
  await ask({ do: "replicas", replicas: 3 });
  expect(await status()).toMatchObject({ tolerableFailures: 0 });
  expect(await doctor()).toMatchObject({
    tolerableFailures: 0,
    texts: { "under-replicated": expect.stringContaining("1 of 3 replicas up to date") },
  });

  expect(await wait(2)).toBe(1);
  cluster.node(0).kill();
  const survivors = await connect(cluster);
  expect(await survivors.rows()).toHaveLength(12);
  await survivors.sql("DELETE FROM root.a.** WHERE time < 5", "CREATE DATABASE root.b");
  expect(await doctor(1)).toMatchObject({
    tolerableFailures: 0,
    texts: { "under-replicated": expect.stringContaining("2 of 3 replicas up to date: node 1 does not respond") },
  });
});

it.each([1, 3])("nothing splits or moves once a cluster of %i that gained a node is at rest", async (nodes) => {
  const { cluster, wait, addNode } = await started({ nodes });
  const placement = () => cluster.node(0).node?.cluster.metaState.table.groups.map(({ members }) => members);
  await addNode();
  await wait();
  const atRest = placement();
  expect(atRest?.flat()).toContain(nodes + 1);
  await cluster.run(20_000);
  expect(placement()).toEqual(atRest);
});
