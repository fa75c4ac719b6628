import { createAuthority, createCertificate } from "@ringtide/certs";
import { connect } from "@ringtide/client";
import type { DoctorReport } from "@ringtide/proto";
import { expect, it } from "vitest";
import type { NodeProcess } from "../../robustness/support/node-process.ts";
import { nodesOn } from "../../support/nodes.ts";
import { runScript } from "../../support/scripts.ts";
import { authority, CertificateDirectory, DAY_MS, LOCAL } from "../../support/tls.ts";

const HOST = "127.0.0.1";

/** A validity of a year that ends in this many days. */
function endingIn(days: number): { readonly fromMs: number; readonly days: number } {
  return { fromMs: Date.now() + (days - 365) * DAY_MS, days: 365 };
}

async function problemsOf(node: NodeProcess): Promise<string> {
  const { out } = await runScript("nodetool.sh", [
    "-p",
    `${node.spec.ports.rpc}`,
    "--tls-unverified",
    "doctor",
    "--json",
  ]);
  return (JSON.parse(out) as DoctorReport).problems.map(({ problem, text }) => `${problem}: ${text}`).join("\n");
}

async function daysInMetric(node: NodeProcess): Promise<number> {
  const seconds = /^ringtide_certificate_expiry_timestamp_seconds (\S+)/m.exec(await node.page("/metrics"))?.[1];
  return Math.floor((Number(seconds) * 1000 - Date.now()) / DAY_MS);
}

it("doctor and the metric warn 30 days ahead, until the certificate is renewed", async () => {
  const {
    nodes: [node],
  } = await nodesOn([HOST]);
  const directory = new CertificateDirectory();
  const unused = await createAuthority(endingIn(-1));
  directory.write(
    await createCertificate(authority, LOCAL, endingIn(29.5)),
    unused.certificate + authority.certificate,
  );
  node.startWith({ settings: { tls: "optional", ...directory.files } });
  await node.reportsReadiness("200 ready");
  const problems = await problemsOf(node);
  expect(problems).toMatch(/certificate-expiring: the certificate of node 1 .*node\.crt\) expires in 29 days/);
  expect(problems).not.toContain("CA certificate");
  expect(await daysInMetric(node)).toBe(29);

  directory.write(await createCertificate(authority, LOCAL, endingIn(31.5)));
  await node.prints("certificate reloaded");
  expect(await problemsOf(node)).not.toContain("certificate");
  expect(await daysInMetric(node)).toBe(31);
});

it.each([
  { days: -1, problem: "certificate-expired", cause: "the certificate of its CA has expired" },
  { days: 400, problem: "certificate-not-yet-valid", cause: "the certificate of its CA is not valid yet" },
])(
  "the nodes stay connected, and doctor, nodetool and the client name the cause: $cause",
  async ({ days, problem, cause }) => {
    const { nodes } = await nodesOn([HOST, HOST]);
    const [healthy, affected] = nodes;
    await Promise.all(nodes.map((node) => node.startAs("today")));
    await Promise.all(nodes.map((node) => node.kill()));
    const invalid = await createAuthority(endingIn(days));
    const authorities = authority.certificate + invalid.certificate;
    let caFile = "";
    for (const node of nodes) {
      const directory = new CertificateDirectory();
      directory.write(
        await createCertificate(node === affected ? invalid : authority, LOCAL, endingIn(100)),
        authorities,
      );
      node.startWith({ settings: { tls: "required", ...directory.files } });
      caFile = directory.files.tls_authorities;
    }
    await Promise.all(nodes.map((node) => node.prints("ready: clients on")));

    // Certificates govern only the client ports, so each node still gets the status of the other.
    for (const node of [affected, healthy])
      await expect
        .poll(() => problemsOf(node))
        .toMatch(new RegExp(`^${problem}: the CA certificate of node 2 .*ca\\.crt[^\\n]*$`));
    const { err } = await runScript("nodetool.sh", ["-p", `${affected.spec.ports.rpc}`, "--tls-ca", caFile, "status"]);
    expect(err).toContain(`${cause}: subject CN=Ringtide authority`);
    await expect(connect({ addresses: [affected.rpc], tls: { authorities } })).rejects.toThrow(cause);
  },
);
