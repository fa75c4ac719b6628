import "reflect-metadata"; // first, because the next one needs it
import {
  AuthorityKeyIdentifierExtension,
  BasicConstraintsExtension,
  ExtendedKeyUsage,
  ExtendedKeyUsageExtension,
  type Extension,
  KeyUsageFlags,
  KeyUsagesExtension,
  PemConverter,
  SubjectAlternativeNameExtension,
  SubjectKeyIdentifierExtension,
  X509Certificate,
  X509CertificateGenerator,
} from "@peculiar/x509";

/** A certificate and its private key, in PEM. */
export interface Issued {
  readonly certificate: string;
  readonly key: string;
}

interface Validity {
  /** Milliseconds since 1970. */
  readonly fromMs: number;
  readonly days: number;
}

const DAY_MS = 24 * 60 * 60 * 1000;
/** Every TLS library supports this key type, and it is faster than RSA. */
const KEY = { name: "ECDSA", namedCurve: "P-256" } as const;
const SIGNATURE = { name: "ECDSA", hash: "SHA-256" } as const;
/** X.509's limit for a common name. TLS clients check the alternative names anyway. */
const MAX_NAME_LENGTH = 64;

/** Creates a certificate authority (CA) that signs a cluster's certificates. */
export async function createAuthority(validity: Validity): Promise<Issued> {
  const keys = await newKeys();
  // CA names must be unique, because TLS libraries look up the issuer by name.
  const name = [{ CN: [`Ringtide authority ${randomHex(4)}`] }];
  const certificate = await X509CertificateGenerator.createSelfSigned({
    ...common(validity),
    name,
    keys,
    extensions: [
      new BasicConstraintsExtension(true, 0, true),
      new KeyUsagesExtension(KeyUsageFlags.keyCertSign | KeyUsageFlags.cRLSign, true),
      await SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  return { certificate: pemOf(certificate), key: await keyPem(keys) };
}

/** Creates a certificate for these host names and addresses, valid for both server and client authentication. */
export async function createCertificate(
  authority: Issued,
  hosts: readonly string[],
  validity: Validity,
): Promise<Issued> {
  const issuer = new X509Certificate(authority.certificate);
  const pkcs8 = PemConverter.decodeFirst(authority.key);
  const signingKey = await crypto.subtle.importKey("pkcs8", pkcs8, KEY, false, ["sign"]);
  const keys = await newKeys();
  const certificate = await X509CertificateGenerator.create({
    ...common(validity),
    subject: [{ CN: [(hosts[0] ?? "").slice(0, MAX_NAME_LENGTH)] }],
    issuer: issuer.subjectName,
    publicKey: keys.publicKey,
    signingKey,
    extensions: await extensionsOf(issuer, keys.publicKey, hosts),
  });
  return { certificate: pemOf(certificate), key: await keyPem(keys) };
}

async function extensionsOf(
  issuer: X509Certificate,
  publicKey: Keys["publicKey"],
  hosts: readonly string[],
): Promise<Extension[]> {
  return [
    new BasicConstraintsExtension(false, undefined, true),
    new KeyUsagesExtension(KeyUsageFlags.digitalSignature, true),
    new ExtendedKeyUsageExtension([ExtendedKeyUsage.serverAuth, ExtendedKeyUsage.clientAuth]),
    new SubjectAlternativeNameExtension(hosts.map((value) => ({ type: isAddress(value) ? "ip" : "dns", value }))),
    await SubjectKeyIdentifierExtension.create(publicKey),
    await AuthorityKeyIdentifierExtension.create(issuer.publicKey),
  ];
}

function common({ fromMs, days }: Validity) {
  return {
    serialNumber: `01${randomHex(15)}`, // positive and unique
    notBefore: new Date(fromMs),
    notAfter: new Date(fromMs + days * DAY_MS),
    signingAlgorithm: SIGNATURE,
  };
}

function isAddress(host: string): boolean {
  return host.includes(":") || /^\d+(\.\d+){3}$/.test(host);
}

type Keys = Awaited<ReturnType<typeof newKeys>>;

function newKeys() {
  return crypto.subtle.generateKey(KEY, true, ["sign", "verify"]);
}

async function keyPem({ privateKey }: Keys): Promise<string> {
  return `${PemConverter.encode(await crypto.subtle.exportKey("pkcs8", privateKey), "PRIVATE KEY")}\n`;
}

function pemOf(certificate: X509Certificate): string {
  return `${certificate.toString("pem")}\n`;
}

function randomHex(bytes: number): string {
  return Array.from(crypto.getRandomValues(new Uint8Array(bytes)), (byte) => byte.toString(16).padStart(2, "0")).join(
    "",
  );
}
