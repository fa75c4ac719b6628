import { isIP } from "node:net";
import tls, {
  type ConnectionOptions,
  type DetailedPeerCertificate,
  type PeerCertificate,
  type TLSSocket,
} from "node:tls";
import { type Address, RingtideError } from "@ringtide/common";
import type { Certificates } from "./certificates.ts";
import { MIN_TLS } from "./key-material.ts";

export interface ClientTls {
  /** The CA certificates in PEM, one of which must have signed the node's certificate. Default: the system's CAs. */
  readonly authorities?: string;
  /** The name that the node's certificate must have. Default: the host of the address. */
  readonly serverName?: string;
  /** Accepts any certificate. The connection is encrypted, but an attacker on the network can impersonate the node. */
  readonly isUnverified?: boolean;
}

/** The TLS settings of a node that calls another node. Both sides present certificates. */
export interface NodeTls {
  readonly certificates: Certificates;
  /** If true, nodes without TLS are called in plaintext. */
  readonly isOptional: boolean;
}

export type CallTls = ClientTls | NodeTls;

export function isNodeTls(tls: CallTls): tls is NodeTls {
  return "certificates" in tls;
}

/** Options for a connection whose certificate `certificateProblem` checks. */
export function tlsOptions(call: CallTls, { host, port }: Address): ConnectionOptions {
  const name = expectedName(call, host);
  return {
    host,
    port,
    // SNI allows only host names, not IP addresses.
    ...(isIP(name) === 0 && { servername: name }),
    checkServerIdentity: (_, certificate) => tls.checkServerIdentity(name, certificate),
    rejectUnauthorized: false, // so that the error can show the certificate
    ALPNProtocols: ["h2"],
    minVersion: MIN_TLS,
    ...(isNodeTls(call) ? { secureContext: call.certificates.current.context } : { ca: authoritiesOf(call) }),
  };
}

function expectedName(call: CallTls, host: string): string {
  return (isNodeTls(call) ? undefined : call.serverName) ?? host;
}

let systemAuthorities: string[] | undefined;

function authoritiesOf({ authorities }: ClientTls): string | string[] {
  if (authorities !== undefined) return authorities;
  // Early versions of Node 20 and 22 offer only Node's bundled CAs.
  systemAuthorities ??=
    tls.getCACertificates === undefined
      ? [...tls.rootCertificates]
      : [...new Set([...tls.getCACertificates("default"), ...tls.getCACertificates("system")])];
  return systemAuthorities;
}

/** Describes what is wrong with the peer's certificate, or returns undefined if it is trusted. */
export function certificateProblem(call: CallTls, { host }: Address, socket: TLSSocket): string | undefined {
  if (socket.authorized || (!isNodeTls(call) && call.isUnverified === true)) return undefined;
  const certificate = socket.getPeerCertificate(true);
  const about = describe(certificate);
  const code = String(socket.authorizationError);
  switch (code) {
    case "CERT_HAS_EXPIRED":
    case "CERT_NOT_YET_VALID":
      return validityProblem(certificate, code === "CERT_HAS_EXPIRED");
    case "ERR_TLS_CERT_ALTNAME_INVALID": {
      const names = certificate.subjectaltname ?? "no address";
      return `its certificate is for ${names}, not for ${expectedName(call, host)}: ${about}. Use one of those addresses, or create a certificate for this one`;
    }
    default:
      return `its certificate is not signed by a trusted authority (${code}): ${about}. Specify the CA that signed it, such as the ca.crt from certs.sh`;
  }
}

/** OpenSSL does not say which certificate of the chain is outside its validity period. */
function validityProblem(own: DetailedPeerCertificate, hasExpired: boolean): string {
  const now = new Date();
  const chain = new Set([own]);
  // The loop also visits what it adds, and a root is its own issuer.
  for (const { issuerCertificate } of chain) if (issuerCertificate) chain.add(issuerCertificate);
  const invalid =
    Array.from(chain).find((one) => (hasExpired ? new Date(one.valid_to) <= now : new Date(one.valid_from) > now)) ??
    own;
  const name = invalid === own ? "its certificate" : "the certificate of its CA";
  const clock = `the caller's clock, which shows ${now.toISOString()}`;
  if (!hasExpired) return `${name} is not valid yet: ${describe(invalid)}. Check ${clock}`;
  const renew = invalid === own ? "Renew it on the node" : "Replace it on the nodes and clients";
  return `${name} has expired: ${describe(invalid)}. ${renew}, or correct ${clock}`;
}

function describe({ subject, issuer, valid_from: from, valid_to: to }: PeerCertificate): string {
  return `subject ${nameOf(subject)}, issuer ${nameOf(issuer)}, valid from ${from} to ${to}`;
}

function nameOf(name: PeerCertificate["subject"] | undefined): string {
  const parts = Object.entries(name ?? {}).map(([key, value]) => `${key}=${String(value)}`);
  return parts.length === 0 ? "(none)" : parts.join(", ");
}

/**
 * A node treats a peer that it cannot verify as down. A client gets TLS_FAILED, because the user must change something.
 */
export function tlsError(call: CallTls, text: string): RingtideError {
  return new RingtideError(isNodeTls(call) ? "NET_UNREACHABLE" : "TLS_FAILED", text);
}
