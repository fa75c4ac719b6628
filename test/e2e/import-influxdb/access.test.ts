import { execFileSync } from "node:child_process";
import { createCertificate } from "@ringtide/certs";
import { describe, expect, it, onTestFinished } from "vitest";
import { runScript } from "../../support/scripts.ts";
import { authority, CertificateDirectory, DAY_MS, LOCAL } from "../../support/tls.ts";
import { hasInflux, runImport, SCRIPT, startPair } from "./support.ts";

describe.skipIf(!hasInflux)("import-influxdb", () => {
  it("logs in to InfluxDB over TLS, and names the flag that is missing", async () => {
    const directory = new CertificateDirectory();
    directory.write(await createCertificate(authority, LOCAL, { fromMs: Date.now() - DAY_MS, days: 30 }));
    const { files } = directory;
    const { influx, ringtide } = await startPair("safe", {
      INFLUXDB_HTTP_AUTH_ENABLED: "true",
      INFLUXDB_HTTP_HTTPS_ENABLED: "true",
      INFLUXDB_HTTP_HTTPS_CERTIFICATE: files.tls_certificate,
      INFLUXDB_HTTP_HTTPS_PRIVATE_KEY: files.tls_key,
    });
    const url = influx.url.replace("http", "https");
    const password = "sé:cret";
    const curl = ["-sf", "--noproxy", "*", "--cacert", files.tls_authorities, "-u", `boss:${password}`];
    const post = (path: string, body: string) => execFileSync("curl", [...curl, url + path, "-d", body]);
    post("/query", `q=CREATE USER boss WITH PASSWORD '${password}' WITH ALL PRIVILEGES`);
    post("/query", "q=CREATE DATABASE safe");
    post("/write?db=safe", "m v=1 0");
    const run = (env: Record<string, string>, ...flags: string[]) =>
      runScript(SCRIPT, [url, "--to", ringtide.url, "--influx-user", "boss", ...flags], { env });
    const trust = ["--influx-tls-ca", files.tls_authorities];

    expect((await run({})).err).toMatch(/^TLS_FAILED: InfluxDB .*--influx-tls-ca/);
    const withOtherPassword = await run({ RINGTIDE_PASSWORD: password }, ...trust);
    expect(withOtherPassword.err).toMatch(/^UNAUTHENTICATED: InfluxDB .*--influx-password-file/);
    const { code, out, err } = await run({ INFLUX_PASSWORD: password }, ...trust);
    expect(code, err).toBe(0);
    expect(out).toContain('CREATE USER "boss" WITH PASSWORD <password> WITH ALL PRIVILEGES');
    expect(out + err).not.toContain("cret");
    expect(await ringtide.rows("SELECT * FROM m")).toEqual([[0, 1]]);
  });

  it("warns that existing grants cover a named default policy", async () => {
    const pair = await startPair("granted");
    await pair.influx.series("CREATE DATABASE granted WITH NAME raw");
    const sql = async (body: string): Promise<void> => {
      const response = await fetch(`${pair.ringtide.url}/sql`, { method: "POST", body });
      expect(response.status, await response.text()).toBe(200);
    };
    await sql("CREATE ROLE early");
    onTestFinished(() => sql("DROP ROLE early"));
    await sql("GRANT READ_TIMESERIES ON root.granted TO ROLE early");
    expect((await runImport(pair)).warnings).toEqual([
      "the existing grants on root.granted also apply to the retention policy raw",
    ]);
  });

  it("refuses swapped addresses and invalid flags", async () => {
    const { influx, ringtide } = await startPair("");
    const valid = [influx.url, "--to", ringtide.url];
    for (const [flags, message] of [
      [[ringtide.url, "--to", influx.url], "check that --to is"],
      [[influx.url.replace("//", "//a:secret@"), "--to", ringtide.url], "must have no login"],
      [[...valid, "--database", "none"], "InfluxDB has no database none"],
      [[...valid, "--since", "2026-02-30"], "is not a time"],
      [[...valid, "--tls-unverified"], "must begin with https://"],
    ] as const) {
      const { code, err } = await runScript(SCRIPT, flags);
      expect([code, err]).toEqual([1, expect.stringContaining(message)]);
      expect(err).not.toContain("secret");
    }
  });
});
