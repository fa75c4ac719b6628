import { createPrivateKey, X509Certificate } from "node:crypto";
import { describe, expect, it } from "vitest";
import { createAuthority, createCertificate, type Issued } from "../src/index.ts";

const VALIDITY = { fromMs: Date.UTC(2001, 1, 3), days: 30 };

const parsed = ({ certificate }: Issued): X509Certificate => new X509Certificate(certificate);
const [authority, other] = [await createAuthority(VALIDITY), await createAuthority(VALIDITY)];

describe("an authority", () => {
  it("is signed by itself, and comes with its key", () => {
    const own = parsed(authority);
    expect(own.ca).toBe(true);
    expect(own.verify(own.publicKey)).toBe(true);
    expect(own.checkPrivateKey(createPrivateKey(authority.key))).toBe(true);
  });

  it("has a name that no other has", () => {
    expect(parsed(authority).subject).not.toBe(parsed(other).subject);
  });
});

describe("a certificate", () => {
  it("is signed by its authority only, is no authority itself, and comes with its key", async () => {
    const issued = await createCertificate(authority, ["db1"], VALIDITY);
    const node = parsed(issued);
    const signers = [authority, other].map(parsed);
    expect(signers.map((signer) => node.checkIssued(signer))).toEqual([true, false]);
    expect(signers.map((signer) => node.verify(signer.publicKey))).toEqual([true, false]);
    expect(node.ca).toBe(false);
    expect(node.checkPrivateKey(createPrivateKey(issued.key))).toBe(true);
  });

  it("is for the given host names and addresses, and no others", async () => {
    const node = parsed(await createCertificate(authority, ["db1.example.org", "10.0.0.1", "fd00::3"], VALIDITY));
    expect(node.subjectAltName).toBe("DNS:db1.example.org, IP Address:10.0.0.1, IP Address:FD00:0:0:0:0:0:0:3");
  });

  it("is for a host whose name is longer than a common name may be", async () => {
    const host = `${"a".repeat(60)}.example.org`;
    const node = parsed(await createCertificate(authority, [host], VALIDITY));
    expect(node.subject).toBe(`CN=${host.slice(0, 64)}`);
    expect(node.checkHost(host)).toBe(host);
  });

  it("is valid for the days that the caller names, whatever the time is", async () => {
    const node = parsed(await createCertificate(authority, ["db1"], { fromMs: Date.UTC(2001, 1, 4), days: 10 }));
    expect([node.validFrom, node.validTo].map(Date.parse)).toEqual([Date.UTC(2001, 1, 4), Date.UTC(2001, 1, 14)]);
  });

  it("has a new key and a new, positive serial number each time", async () => {
    const all = await Promise.all(Array.from({ length: 10 }, () => createCertificate(authority, ["db1"], VALIDITY)));
    const serials = all.map((issued) => parsed(issued).serialNumber);
    expect(new Set(serials).size).toBe(all.length);
    expect(new Set(all.map(({ key }) => key)).size).toBe(all.length);
    for (const serial of serials) expect(serial).toMatch(/^[0-7][0-9A-F]{31}$/);
  });
});
