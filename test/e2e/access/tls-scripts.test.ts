import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { addressOf, destroyCluster, type LocalClusterState } from "@ringtide/cli";
import { connect } from "@ringtide/client";
import { expect, it, onTestFinished } from "vitest";
import { portsFor } from "../../support/ports.ts";
import { runScript } from "../../support/scripts.ts";

/** Tests that the scripts can reach nodes that accept only TLS connections. */

function temporary(): string {
  const made = mkdtempSync(join(tmpdir(), "ringtide tls-"));
  onTestFinished(() => rmSync(made, { recursive: true, force: true }));
  return made;
}

/** Starts a one-node cluster with local-cluster.sh. It is destroyed when the test ends. */
async function startNode(flags: readonly string[], env: Readonly<Record<string, string>>) {
  const directory = temporary();
  onTestFinished(() => destroyCluster(directory));
  const [ports] = await portsFor(1);
  const settings = flags.flatMap((flag) => ["--set", flag]);
  const args = ["start", "--dir", directory, "--nodes", "1", "--base-port", `${ports?.meta}`, "--json", ...settings];
  const { code, out, err } = await runScript("local-cluster.sh", args, { env });
  expect({ code, err }).toEqual({ code: 0, err: "" });
  expect(out).toContain(`web console: ${flags.includes("tls=required") ? "https" : "http"}://127.0.0.1:`);
  const { nodes } = JSON.parse(out.trim().split("\n").at(-1) ?? "") as LocalClusterState;
  const { rpc = "", dataDirectory = "" } = nodes[0] ?? {};
  return { directory, rpc, dataDirectory, at: ["-p", String(addressOf(rpc).port)] };
}

it("local-cluster.sh and set-root-password.sh work with tls=required", async () => {
  const certs = temporary();
  await runScript("certs.sh", ["--out", certs, "127.0.0.1"]);
  const ca = join(certs, "ca.crt");
  const file = (name: string) => join(certs, `127.0.0.1.${name}`);
  const flags = ["tls=required", `tls_certificate=${file("crt")}`, `tls_key=${file("key")}`, `tls_authorities=${ca}`];
  const env = { RINGTIDE_TLS_CA: "", RINGTIDE_NEW_PASSWORD: "only mine" };
  const { directory, rpc, dataDirectory, at } = await startNode(flags, env);
  const setPassword = (...more: readonly string[]) =>
    runScript("set-root-password.sh", [...at, "--data", dataDirectory, ...more], { env });
  expect(await setPassword()).toMatchObject({
    code: 1,
    err: expect.stringMatching(/^TLS_FAILED.*--tls-ca/s) as string,
  });
  expect(await setPassword("--tls-ca", ca)).toEqual({ code: 0, out: "root has a new password\n", err: "" });
  const session = await connect({ addresses: [rpc], tls: { isUnverified: true }, user: "root", password: "only mine" });
  await session.close();
  for (const command of [["restart", "1"], ["stop"], ["start"]])
    expect(await runScript("local-cluster.sh", [...command, "--dir", directory], { env })).toMatchObject({
      code: 0,
      err: "",
    });
});

it("local-cluster.sh starts nodes without TLS, even if RINGTIDE_TLS_CA is set", async () => {
  const certs = temporary();
  await runScript("certs.sh", ["--out", certs, "127.0.0.1"]);
  await startNode([], { RINGTIDE_TLS_CA: join(certs, "ca.crt") });
});
