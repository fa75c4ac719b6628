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
  readonly endsAtMs: number;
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
  if (nowMs > Date.parse(own.validTo)) throw refuse(`expired on ${own.validTo}: renew it`);
  if (nowMs < Date.parse(own.validFrom)) throw refuse(`is not valid before ${own.validFrom}: check the clock`);
  if (!isTrusted(chain, trusted)) throw refuse("is not signed by any of tls_authorities");
  if ((isIP(host) === 0 ? own.checkHost(host) : own.checkIP(host)) === undefined)
    throw refuse(
      `is for ${own.subjectAltName ?? "no address"}, but others reach this node as ${host} (cluster_rpc_ip)`,
    );
  try {
    const context = createSecureContext({ cert: certificate, key, ca: authorities, minVersion: MIN_TLS });
    return { certificate, key, authorities, context, endsAtMs: Date.parse(own.validTo) };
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

/** True if the first certificate chains to a trusted CA, directly or through the other certificates in its file. */
function isTrusted(chain: readonly X509Certificate[], authorities: readonly X509Certificate[]): boolean {
  let certificate: X509Certificate | undefined = chain[0];
  for (let steps = 0; steps < chain.length && certificate !== undefined; steps++) {
    const signed: X509Certificate = certificate;
    if (authorities.some((authority) => isSignedBy(signed, authority))) return true;
    certificate = chain.find((other) => other !== signed && isSignedBy(signed, other));
  }
  return false;
}

function isSignedBy(certificate: X509Certificate, issuer: X509Certificate): boolean {
  if (certificate.fingerprint256 === issuer.fingerprint256) return true;
  return certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);
}
