import { createPrivateKey, type KeyObject, X509Certificate } from "node:crypto";
import { readFile } from "node:fs/promises";
import { isIP } from "node:net";
import { createSecureContext, type SecureContext } from "node:tls";
import { asRingtideError, RingtideError } from "@ringtide/common";

/** The PEM files of a node, by their configuration keys. */
export interface CertificateFiles {
  readonly tls_certificate: string;
  readonly tls_key: string;
  readonly tls_authorities: string;
}

/** A node's certificate and private key, and the CAs that it trusts. */
export interface KeyMaterial {
  readonly certificate: Buffer;
  readonly key: Buffer;
  readonly authorities: Buffer;
  /** The TLS context for connections to other nodes. */
  readonly context: SecureContext;
  /** The node's certificate, and then its issuers. TLS needs all of them to be valid. */
  readonly chain: readonly CertificateValidity[];
}

export interface CertificateValidity {
  readonly kind: "node" | "ca";
  readonly file: string;
  readonly subject: string;
  readonly fromMs: number;
  readonly untilMs: number;
}

export const MIN_TLS = "TLSv1.2";

const PEM_CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

/**
 * Reads and checks the files of a node that others reach as `host`. Throws CONFIG_INVALID_VALUE, which names the key, the
 * file and the cause.
 */
export async function readKeyMaterial(files: CertificateFiles, host: string, nowMs: number): Promise<KeyMaterial> {
  const certificate = await read(files, "tls_certificate");
  const key = await read(files, "tls_key");
  const authorities = await read(files, "tls_authorities");
  const chain = certificatesIn(certificate, files, "tls_certificate");
  const trusted = certificatesIn(authorities, files, "tls_authorities");
  const [own] = chain as [X509Certificate];
  const refuse = (cause: string) => refusal(files, "tls_certificate", cause);
  if (!own.checkPrivateKey(privateKeyIn(key, files)))
    throw refusal(files, "tls_key", "is not the key of tls_certificate");
  const clock = `this machine's clock shows ${new Date(nowMs).toISOString()}`;
  if (nowMs > Date.parse(own.validTo)) throw refuse(`expired on ${own.validTo}: renew it (${clock})`);
  if (nowMs < Date.parse(own.validFrom))
    throw refuse(`is not valid before ${own.validFrom}: check the clock (${clock})`);
  const path = pathOf(own, chain, trusted, nowMs);
  if (!path.some((signed) => trusted.some((authority) => isSignedBy(signed, authority))))
    throw refuse("is not signed by any of tls_authorities");
  if ((isIP(host) === 0 ? own.checkHost(host) : own.checkIP(host)) === undefined)
    throw refuse(
      `is for ${own.subjectAltName ?? "no address"}, but others reach this node as ${host} (cluster_rpc_ip)`,
    );
  const validities = path.map(
    (one): CertificateValidity => ({
      kind: one === own ? "node" : "ca",
      file: trusted.includes(one) ? files.tls_authorities : files.tls_certificate,
      // A certificate with alternative names needs no subject.
      subject: (one.subject || "no subject").replaceAll("\n", ", "),
      fromMs: Date.parse(one.validFrom),
      untilMs: Date.parse(one.validTo),
    }),
  );
  try {
    const context = createSecureContext({ cert: certificate, key, ca: authorities, minVersion: MIN_TLS });
    return { certificate, key, authorities, context, chain: validities };
  } catch (error) {
    throw refuse(`cannot be used: ${asRingtideError(error).message}`);
  }
}

function refusal(files: CertificateFiles, key: keyof CertificateFiles, cause: string): RingtideError {
  return new RingtideError("CONFIG_INVALID_VALUE", `${key}: ${files[key]} ${cause}`);
}

async function read(files: CertificateFiles, key: keyof CertificateFiles): Promise<Buffer> {
  try {
    return await readFile(files[key]);
  } catch (error) {
    throw refusal(files, key, `cannot be read: ${asRingtideError(error).message}`);
  }
}

function certificatesIn(pem: Buffer, files: CertificateFiles, key: keyof CertificateFiles): X509Certificate[] {
  const texts = pem.toString("latin1").match(PEM_CERTIFICATE);
  if (texts === null) throw refusal(files, key, "has no certificate in PEM");
  try {
    return texts.map((text) => new X509Certificate(text));
  } catch (error) {
    throw refusal(files, key, `has a damaged certificate: ${asRingtideError(error).message}`);
  }
}

function privateKeyIn(pem: Buffer, files: CertificateFiles): KeyObject {
  try {
    return createPrivateKey(pem);
  } catch (error) {
    throw refusal(files, "tls_key", `has no usable key in PEM: ${asRingtideError(error).message}`);
  }
}

/**
 * Returns a certificate and its issuers, up to the root. Like OpenSSL, it prefers a trusted issuer, and among the copies
 * of a renewed one, a copy that is valid. Other certificates in the files have no effect, even if they have expired.
 */
function pathOf(
  own: X509Certificate,
  chain: readonly X509Certificate[],
  trusted: readonly X509Certificate[],
  nowMs: number,
): X509Certificate[] {
  const usableUntilMs = ({ validFrom, validTo }: X509Certificate): number =>
    nowMs < Date.parse(validFrom) ? 0 : Date.parse(validTo);
  const candidates = [trusted, chain].flatMap((list) => list.toSorted((a, b) => usableUntilMs(b) - usableUntilMs(a)));
  const path: X509Certificate[] = [];
  let next: X509Certificate | undefined = own;
  while (next !== undefined) {
    const signed: X509Certificate = next;
    path.push(signed);
    if (signed.subject === signed.issuer && signed.verify(signed.publicKey)) break;
    next = candidates.find(
      (issuer) => path.every((known) => known.fingerprint256 !== issuer.fingerprint256) && isSignedBy(signed, issuer),
    );
  }
  return path;
}

function isSignedBy(certificate: X509Certificate, issuer: X509Certificate): boolean {
  if (certificate.fingerprint256 === issuer.fingerprint256) return true;
  return certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);
}
