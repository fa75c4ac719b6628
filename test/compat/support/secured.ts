import { readFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { connect as connectTls } from "node:tls";
import { connect } from "@ringtide/client";
import { runScript } from "../../support/scripts.ts";

/** The clients' credentials on a secured cluster. */
export const ACCOUNT = { COMPAT_USER: "compat", COMPAT_PASSWORD: 'it\'s "mine"' };

/** Nodes listen here but advertise another address, where a tunnel adds TLS for clients that do not support it. */
const BEHIND_TUNNEL = "127.0.0.2";

/** Creates certificates in the directory. Returns the node settings that use them. */
export async function encryption(directory: string): Promise<readonly string[]> {
  const { code, err } = await runScript("certs.sh", ["--out", directory, "127.0.0.1"]);
  if (code !== 0) throw new Error(`certs.sh: ${err}`);
  const settings = {
    tls: "optional",
    tls_certificate: join(directory, "127.0.0.1.crt"),
    tls_key: join(directory, "127.0.0.1.key"),
    tls_authorities: join(directory, "ca.crt"),
    rpc_address: BEHIND_TUNNEL,
  };
  return Object.entries(settings).flatMap(([key, value]) => ["--set", `${key}=${value}`]);
}

/** Accepts plain connections at a node's advertised address, and forwards them over TLS. */
export function openTunnel(address: string, authorities: string): void {
  const port = Number(address.slice(address.lastIndexOf(":") + 1));
  const ca = readFileSync(authorities);
  createServer((plain) => {
    const encrypted = connectTls({ host: BEHIND_TUNNEL, port, ca, servername: "localhost" });
    plain.pipe(encrypted).pipe(plain);
    for (const [socket, other] of [
      [plain, encrypted],
      [encrypted, plain],
    ] as const)
      socket.on("error", () => other.destroy()).on("close", () => other.destroy());
  })
    .listen(port, "127.0.0.1")
    .unref();
}

/** Creates the clients' user, and sets the root password so that the cluster requires a login. */
export async function close(address: string): Promise<void> {
  const { COMPAT_USER: user, COMPAT_PASSWORD: password } = ACCOUNT;
  const root = await connect({ addresses: [address] });
  const text = password.replaceAll("'", "''");
  for (const sql of [
    `CREATE USER ${user} '${text}'`,
    `GRANT USER ${user} PRIVILEGES ALL`,
    "ALTER USER root SET PASSWORD 'not root'",
  ])
    await root.execute(sql);
  await root.close();
}
