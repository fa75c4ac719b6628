const REASONS: Readonly<Record<string, string>> = {
  ECONNREFUSED: "the connection was refused",
  ECONNRESET: "the connection was closed",
  ENOTFOUND: "the host name is unknown",
  EPROTO: "the TLS handshake failed; check whether the server expects http://",
  ERR_PROXY_TUNNEL: "the proxy opened no tunnel; check its login, and that it allows this host and port",
};

export const PRIVATE_CA_HINT = "for a private CA, set NODE_EXTRA_CA_CERTS to its PEM file";

/** Uses only the error's code, because the messages of Node.js may quote a URL or a header. */
export function connectionErrorText(error: unknown): string {
  const code = error instanceof Error && "code" in error ? String(error.code) : "unknown error";
  return REASONS[code] ?? (/SELF_SIGNED|^UNABLE_TO_/.test(code) ? `${code}; ${PRIVATE_CA_HINT}` : code);
}
