/* The cookie that holds a browser's token. */

import { type HttpRequest, isFromConsole } from "@ringtide/http";

/**
 * Browsers share cookies among the ports of a host, so the name contains the port that the browser sees. With TLS, the
 * prefix keeps pages without TLS and other hosts of the domain from setting the cookie.
 */
function nameOf(request: HttpRequest, isSecure: boolean): string {
  const [, port = isSecure ? "443" : "80"] = /:(\d{1,5})$/.exec(request.header("host") ?? "") ?? [];
  return `${isSecure ? "__Host-" : ""}ringtide-${port}`;
}

/** Browsers also attach cookies to requests of other pages on this host, so they count only with the console's header. */
export function tokensOf(request: HttpRequest): readonly string[] {
  if (!isFromConsole(request)) return [];
  const cookies = (request.header("cookie") ?? "").split(/;\s*/);
  return [true, false].flatMap((isSecure) => {
    const start = `${nameOf(request, isSecure)}=`;
    return cookies.find((cookie) => cookie.startsWith(start))?.slice(start.length) ?? [];
  });
}

/** Returns the header that sets the cookie. A lifetime of 0 removes it. */
export function cookieHeader(request: HttpRequest, token: string, lifetimeMs: number): Record<string, string> {
  // Behind a proxy that terminates TLS, only the origin shows it.
  const isSecure = request.isTls === true || request.header("origin")?.startsWith("https:") === true;
  const attributes = `Max-Age=${lifetimeMs / 1000}; Path=/; HttpOnly; SameSite=Strict${isSecure ? "; Secure" : ""}`;
  return { "set-cookie": `${nameOf(request, isSecure)}=${token}; ${attributes}` };
}
