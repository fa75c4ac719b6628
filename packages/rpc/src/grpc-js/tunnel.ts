import { request, STATUS_CODES } from "node:http";
import type { Socket } from "node:net";
import { type Address, addressText, RingtideError } from "@ringtide/common";
import type { HttpProxy } from "./proxy-choice.ts";

/**
 * Asks the proxy at the other end of `socket` for a tunnel (RFC 9110, "CONNECT"). The proxy resolves the target's name.
 * Rejects with PROXY_REFUSED if the operator must act, and otherwise with NET_UNREACHABLE.
 *
 * grpc-js can send CONNECT too, but it drops the proxy's status, leaves the socket of a refused tunnel open, and waits
 * without a limit.
 */
export function openTunnel(socket: Socket, proxy: HttpProxy, target: Address): Promise<void> {
  const authority = addressText(target);
  const login = Buffer.from(`${proxy.user}:${proxy.password}`).toString("base64");
  const headers = { host: authority, ...(proxy.user !== "" && { "proxy-authorization": `Basic ${login}` }) };
  return new Promise((resolve, reject) => {
    request({ method: "CONNECT", path: authority, headers, createConnection: () => socket })
      .on("connect", ({ statusCode = 0 }, _, early) => {
        if (statusCode < 200 || statusCode > 299) return reject(refusal(statusCode, proxy, authority));
        if (early.length > 0) socket.unshift(early);
        resolve();
      })
      .on("error", ({ message }) =>
        reject(new RingtideError("NET_UNREACHABLE", aboutProxy(proxy, `opened no tunnel to ${authority}: ${message}`))),
      )
      .end();
  });
}

/** Words a problem of a proxy. The environment variable may have been set for other programs, so it gets a hint. */
export function aboutProxy({ address, source }: HttpProxy, problem: string): string {
  const hint = source === "proxy" ? "" : ". To connect directly, set proxy=none";
  return `the proxy ${addressText(address)} (from ${source}) ${problem}${hint}`;
}

/** Statuses below 500 that can pass without operator action. */
const TEMPORARY: readonly number[] = [408, 429];

/** The proxy's own text is left out, because it may repeat the request with its password. */
function refusal(status: number, proxy: HttpProxy, target: string): RingtideError {
  const answer = `HTTP ${status} ${STATUS_CODES[status] ?? ""}`.trim();
  if (status >= 500 || TEMPORARY.includes(status))
    return new RingtideError("NET_UNREACHABLE", aboutProxy(proxy, `cannot connect to ${target}: ${answer}`));
  const refused = (text: string): RingtideError => new RingtideError("PROXY_REFUSED", aboutProxy(proxy, text));
  // tinyproxy answers a wrong password with 401 instead of 407.
  if (status !== 401 && status !== 407)
    return refused(
      `refuses a tunnel to ${target} (${answer}): it must be an HTTP proxy that allows CONNECT to that host and port`,
    );
  const { user, password, source } = proxy;
  if (user === "") return refused(`requires a user and password (${answer}): add them to ${source}`);
  if (password === "")
    return refused(`requires a password (${answer}): add it to ${source}, or set proxy_password_file`);
  return refused(
    `rejects the user or password (${answer}): correct ${source} or proxy_password_file. Only Basic authentication is supported`,
  );
}
