import { once } from "node:events";
import { connect, isIP, isIPv6 } from "node:net";
import { hostname } from "node:os";
import { RingtideError } from "../errors.ts";
import type { Mailer } from "../ports/index.ts";
import { unlessAborted } from "../time.ts";
import { connectionErrorText, PRIVATE_CA_HINT } from "./connection-errors.ts";

/** The fields that nodemailer adds to errors. */
interface SmtpError extends Error {
  readonly code?: string;
  readonly response?: string;
  readonly responseCode?: number;
}

const REASONS: Readonly<Record<string, string>> = {
  EAUTH: "the server refused the user or password",
  ETLS: 'STARTTLS failed; check the port and the setting "tls"',
  ESOCKET: 'the connection failed; check the port and the setting "tls"',
  ECONNECTION: "the connection was closed",
  EPROTOCOL: "the server refused the session, or does not speak SMTP",
  EENVELOPE: "the server refused the sender or all recipients",
  EMESSAGE: "the server refused the message",
};

export const systemMailer: Mailer = {
  async send({ host, port, tls, helo, login }, { from, to, subject, text }, signal) {
    const { createTransport } = await import("nodemailer");
    signal.throwIfAborted();
    // With a socket of our own, host names resolve and connections fail in the same way as for HTTP.
    const connection = connect({ host, port });
    try {
      await once(connection, "connect", { signal });
      const failed = new Promise<never>((_, reject) => connection.on("error", reject));
      const transport = createTransport({
        connection,
        host,
        port,
        name: helo ?? heloName(hostname(), from, connection.localAddress ?? ""),
        secure: tls === "implicit",
        requireTLS: tls === "starttls",
        ignoreTLS: tls === "none",
        ...(login !== undefined && { auth: { user: login.user, pass: login.password } }),
      });
      // The header suppresses out-of-office replies (RFC 3834).
      const headers = { "Auto-Submitted": "auto-generated" };
      const sent = transport.sendMail({ from, to: [...to], subject, text, headers });
      const { rejectedErrors = [] } = await unlessAborted(Promise.race([sent, failed]), signal);
      return rejectedErrors.map(({ recipient, responseCode }) => ({
        index: to.findIndex((address) => address.toLowerCase() === recipient?.toLowerCase()),
        status: responseCode,
      }));
    } catch (error) {
      signal.throwIfAborted();
      const { code, responseCode: status = 0 } = error as SmtpError;
      const details = code === "EMESSAGE" && status >= 500 ? { status } : {};
      throw new RingtideError("NET_UNREACHABLE", reasonOf(error as SmtpError), { details });
    } finally {
      connection.destroy();
    }
  },
};

/**
 * Returns the name for EHLO. Relays refuse loopback addresses and names that are not fully qualified, and some look the
 * name up, so the sender's domain is the best substitute. RFC 5321 allows an address if there is no name.
 */
export function heloName(host: string, from: string, localAddress: string): string {
  const isQualified = (name: string): boolean =>
    /^[a-z\d-]+(\.[a-z\d-]+)+$/i.test(name) && !/\.local(domain|host)?$/i.test(name) && isIP(name) === 0;
  const name = [host, from.slice(from.lastIndexOf("@") + 1)].find(isQualified);
  return name ?? `[${isIPv6(localAddress) ? "IPv6:" : ""}${localAddress}]`;
}

/** Keeps only the codes of a reply, because its text may repeat the login or an address. */
function reasonOf(error: SmtpError): string {
  const { code = "", response = "", message } = error;
  const reply = /^\d{3}(?:[ -]\d\.\d{1,3}\.\d{1,3})?/.exec(response)?.[0];
  if (reply === undefined && /certificate/i.test(message))
    return `the server's certificate is untrusted, expired or for another host; ${PRIVATE_CA_HINT}`;
  const reason = REASONS[code] ?? connectionErrorText(error);
  return reply === undefined ? reason : `${reason} (SMTP ${reply})`;
}
