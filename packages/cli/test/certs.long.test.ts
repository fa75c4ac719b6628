import { spawnSync } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { makeCertificates } from "../src/certs/certificate-files.ts";

function newDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), "ringtide-certs-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}

const nowMs = Date.UTC(2026, 0, 1);
const read = (directory: string, name: string) => new X509Certificate(readFileSync(join(directory, name)));

it("creates the CA once, renews the given nodes, and adds new ones", async () => {
  const directory = newDirectory();
  const first = await makeCertificates({ directory, hosts: ["10.0.0.1", "db2.example.org"], days: 30, nowMs });
  expect(first.isNewAuthority).toBe(true);
  const authority = read(directory, "ca.crt");
  const [one, two] = [read(directory, "10.0.0.1.crt"), read(directory, "db2.example.org.crt")];
  for (const name of ["localhost", "db2.example.org"]) expect(two.checkHost(name)).toBe(name);
  for (const address of ["10.0.0.1", "127.0.0.1", "::1"]) expect(one.checkIP(address)).toBe(address);
  expect(one.verify(authority.publicKey) && one.checkIssued(authority)).toBe(true);

  const second = await makeCertificates({ directory, hosts: ["10.0.0.1", "fd00::3"], days: 60, nowMs });
  expect(second.isNewAuthority).toBe(false);
  expect(read(directory, "ca.crt").fingerprint256).toBe(authority.fingerprint256);
  expect(read(directory, "db2.example.org.crt").fingerprint256).toBe(two.fingerprint256);
  expect(Date.parse(read(directory, "10.0.0.1.crt").validTo)).toBeGreaterThan(Date.parse(one.validTo));
  expect(read(directory, "fd00--3.crt").checkIP("fd00::3")).toBe("fd00::3");
  for (const name of readdirSync(directory))
    expect([name, statSync(join(directory, name)).mode & 0o777]).toEqual([name, name.endsWith(".key") ? 0o600 : 0o644]);
});

it("does not replace a CA whose key is missing", async () => {
  const directory = newDirectory();
  await makeCertificates({ directory, hosts: ["a"], days: 30, nowMs });
  rmSync(join(directory, "ca.key"));
  await expect(makeCertificates({ directory, hosts: ["a"], days: 30, nowMs })).rejects.toThrow("only one of ca.crt");
});

it("issues no certificates from an expired CA", async () => {
  const directory = newDirectory();
  await makeCertificates({ directory, hosts: ["a"], days: 30, nowMs });
  const later = makeCertificates({ directory, hosts: ["a"], days: 30, nowMs: nowMs + 3650 * 86_400_000 });
  await expect(later).rejects.toThrow("create new certificates in another directory");
});

it.each([
  [825, ""],
  [826, "note: macOS and iOS reject server certificates that are valid for more than 825 days\n"],
])("warns if some clients reject a validity of %d days", (days, said) => {
  const program = join(import.meta.dirname, "../src/certs/main.ts");
  const args = [program, "--out", newDirectory(), "--days", String(days), "10.0.0.1"];
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { encoding: "utf8" });
  expect([status, stderr]).toEqual([0, said]);
  expect(stdout).toContain("10.0.0.1.crt");
});
