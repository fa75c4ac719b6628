import { once } from "node:events";
import { writeFileSync } from "node:fs";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { createAuthority, createCertificate } from "@ringtide/certs";
import { SMTPServer, type SMTPServerOptions } from "smtp-server";
import { onTestFinished } from "vitest";
import { temporaryDirectory } from "./scripts.ts";

export const MAIL_LOGIN = { user: "db@plant.test", password: 'SECRET "pä$$:/@' } as const;

interface ReceivedMail {
  readonly to: readonly string[];
  readonly isEncrypted: boolean;
  readonly headers: string;
  readonly body: string;
}

interface MailServer {
  readonly address: string;
  readonly authorityFile: string;
  readonly mails: ReceivedMail[];
  /** The user of each attempt to log in. */
  readonly logins: unknown[];
}

/** A certificate for loopback, and the file of its CA. */
export async function loopbackCertificate(): Promise<{ cert: string; key: string; authorityFile: string }> {
  const validity = { fromMs: Date.now() - 3_600_000, days: 1 };
  const authority = await createAuthority(validity);
  const { certificate: cert, key } = await createCertificate(authority, ["127.0.0.1"], validity);
  const authorityFile = `${temporaryDirectory()}/ca.crt`;
  writeFileSync(authorityFile, authority.certificate);
  return { cert, key, authorityFile };
}

/** Serves SMTP on loopback until the test ends. It requires STARTTLS and MAIL_LOGIN, and has no mailbox `gone`. */
export async function startMailServer(options: SMTPServerOptions = {}): Promise<MailServer> {
  const { cert, key, authorityFile } = await loopbackCertificate();
  const mails: ReceivedMail[] = [];
  const logins: unknown[] = [];
  const server = new SMTPServer({
    cert,
    key,
    disableReverseLookup: true,
    closeTimeout: 1,
    onAuth({ username, password }, _, done) {
      logins.push(username);
      if (username === MAIL_LOGIN.user && password === MAIL_LOGIN.password) done(null, { user: username });
      else done(new Error(`5.7.8 ${password} is wrong`));
    },
    onRcptTo: ({ address }, _, done) => done(address.startsWith("gone@") ? new Error(`${address} is unknown`) : null),
    onData(stream, { envelope, secure }, done) {
      text(stream).then((message) => {
        const [headers = "", ...paragraphs] = message.split("\r\n\r\n");
        const to = envelope.rcptTo.map(({ address }) => address);
        mails.push({ to, isEncrypted: secure, headers, body: decode(headers, paragraphs.join("\r\n\r\n")) });
        done();
      }, done);
    },
    ...options,
  });
  server.on("error", () => undefined); // a client that rejects the certificate closes its connection
  const listener = server.listen(0, "127.0.0.1");
  onTestFinished(() => server.close());
  await once(listener, "listening");
  return { address: `127.0.0.1:${(listener.address() as AddressInfo).port}`, authorityFile, mails, logins };
}

function decode(headers: string, body: string): string {
  if (headers.includes("Encoding: base64")) return Buffer.from(body, "base64").toString();
  if (!headers.includes("Encoding: quoted-printable")) return body;
  return decodeURIComponent(body.replaceAll("=\r\n", "").replaceAll("%", "%25").replaceAll("=", "%"));
}
