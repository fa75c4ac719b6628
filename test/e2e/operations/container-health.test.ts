import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { addressOf, killNode } from "@ringtide/cli";
import { afterAll, expect, it, onTestFinished } from "vitest";
import { endTestCluster, rpcAddresses, startTestCluster } from "../../support/cluster.ts";
import { PROJECT, runScript } from "../../support/scripts.ts";

/** Where the image has the installed package. */
const INSTALLED = "/opt/ringtide/lib/node_modules/ringtide";
const [, healthCheck = ""] =
  /^HEALTHCHECK[\s\S]*?CMD (\[.*\])$/m.exec(readFileSync(`${PROJECT}/Dockerfile`, "utf8")) ?? [];

const directory = mkdtempSync(join(tmpdir(), "ringtide-health-"));
afterAll(() => rmSync(directory, { recursive: true }));
/** A symlink that replaces INSTALLED. The project's own path might need quoting in a shell. */
const project = join(directory, "ringtide");
symlinkSync(PROJECT, project);

/** Runs the image's health check against a local node. Returns its exit code and output. */
function check(port: number): Promise<{ readonly code: unknown; readonly said: string }> {
  const [command = "", ...args] = JSON.parse(
    healthCheck.replaceAll(INSTALLED, project).replaceAll("18080", String(port)),
  ) as string[];
  return new Promise((resolve) => {
    execFile(command, args, (error, said) => resolve({ code: error?.code ?? 0, said: said.trim() }));
  });
}

it.each(["off", "optional", "required"])(
  "the image's health check passes for a running node with tls=%s, and fails for a killed one",
  async (tls) => {
    const certs = join(directory, tls);
    await runScript("certs.sh", ["--out", certs, "127.0.0.1"]);
    const ca = join(certs, "ca.crt");
    const [certificate, key] = ["crt", "key"].map((end) => join(certs, `127.0.0.1.${end}`));
    if (tls !== "off") process.env["RINGTIDE_TLS_CA"] = ca; // for the launcher
    onTestFinished(() => void delete process.env["RINGTIDE_TLS_CA"]);
    const files = { tls_certificate: certificate ?? "", tls_key: key ?? "", tls_authorities: ca };
    const cluster = await startTestCluster({ nodes: 1, flags: { tls, ...(tls !== "off" && files) } });
    onTestFinished(() => endTestCluster(cluster));
    const port = addressOf(rpcAddresses(cluster)[0] ?? "").port + 1;
    expect(await check(port)).toEqual({ code: 0, said: "ready" });
    // The check runs every 5 s, so it must not cause log lines.
    expect(readFileSync(cluster.nodes[0]?.logFile ?? "", "utf8")).not.toMatch(/TLS_FAILED|FRAME_MALFORMED/);
    await killNode(cluster.directory, 1);
    expect(await check(port)).toMatchObject({ code: 1 });
  },
);
