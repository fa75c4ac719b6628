import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type LocalClusterState, restartNode } from "@ringtide/cli";
import { connect, fetchStatus, parseAddress } from "@ringtide/client";
import { eventually } from "@ringtide/testkit/testing";
import { expect, it, onTestFinished } from "vitest";
import { endTestCluster, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { runScript } from "../../support/scripts.ts";
import { Writer } from "../../support/writers.ts";

const APP = { user: "app", password: "a long password" };
const ROOT = { user: "root", password: "another one" };

/** Restarts the nodes one at a time with changed flags. */
async function change({ directory, nodes }: LocalClusterState, flags: Record<string, string>): Promise<void> {
  const path = join(directory, "cluster.json");
  const state = JSON.parse(readFileSync(path, "utf8")) as LocalClusterState;
  writeFileSync(path, JSON.stringify({ ...state, flags: { ...state.flags, ...flags } }));
  for (const { number } of nodes) await restartNode(directory, number);
}

it("a running cluster gets passwords and TLS, node by node, without a failed write", async () => {
  const certs = mkdtempSync(join(tmpdir(), "ringtide-certs-"));
  onTestFinished(() => rmSync(certs, { recursive: true }));
  await runScript("certs.sh", ["--out", certs, "127.0.0.1"]);
  const ca = join(certs, "ca.crt");
  const tls = { authorities: readFileSync(ca, "utf8") };
  const files = {
    tls_certificate: join(certs, "127.0.0.1.crt"),
    tls_key: join(certs, "127.0.0.1.key"),
    tls_authorities: ca,
  };

  const state = await startTestCluster();
  onTestFinished(() => endTestCluster(state));
  const addresses = rpcAddresses(state);
  const [first = ""] = addresses;
  const plain = new Writer("root.tls.plain", addresses);
  await plain.start();
  const operator = await connect({ addresses });
  await operator.execute(`CREATE USER ${APP.user} '${APP.password}'`);
  await operator.execute(`GRANT USER ${APP.user} PRIVILEGES INSERT_TIMESERIES, READ_TIMESERIES ON root.tls`);
  await change(state, { ...files, tls: "optional" });

  // Clients switch to TLS while the nodes accept both kinds of connections.
  const encrypted = new Writer("root.tls.encrypted", addresses, 20, { tls, ...APP });
  await encrypted.start();
  await plain.stop();
  await operator.execute(`ALTER USER root SET PASSWORD '${ROOT.password}'`);
  await operator.close();
  process.env["RINGTIDE_TLS_CA"] = ca; // for the launcher and the scripts
  onTestFinished(() => void delete process.env["RINGTIDE_TLS_CA"]);
  await change(state, { ...files, tls: "required" });
  await encrypted.stop();

  const session = await connect({ addresses, tls, ...APP });
  onTestFinished(() => session.close());
  for (const { device, acknowledged, longestPauseMs } of [plain, encrypted]) {
    console.log(`${device}: ${acknowledged.size} rows, none refused; longest wait ${Math.round(longestPauseMs)} ms`);
    const rows = await (await session.execute(`SELECT v FROM ${device}`)).toArray();
    expect(rows.length).toBe(acknowledged.size);
    expect(rows.length).toBeGreaterThan(0);
  }
  await expect(fetchStatus(parseAddress(first))).rejects.toThrow("accepts only TLS connections");
  await expect(fetchStatus(parseAddress(first), { tls })).rejects.toMatchObject({ code: "UNAUTHENTICATED" });
  await eventually("all nodes are alive", async () =>
    (await fetchStatus(parseAddress(first), { tls, ...ROOT })).nodes.every(({ alive }) => alive),
  );
});
