/*
 * The kernel may give any free port of its ephemeral range to an outgoing connection, and that range includes some of
 * the default ports. No server can listen on such a port until the connection is gone.
 */

import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { BlockList, type Server, type Socket } from "node:net";
import { endianness } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { type Address, addressText, isUnspecified, RingtideError } from "@ringtide/common";
import { hasProcFileSystem } from "@ringtide/common/node";

/** On Linux, a closed connection holds its port for another 60 s (TIME_WAIT), and that timer may be 4 s late. */
const MAX_WAIT_SECONDS = 70;
const RETRY_MS = 250;
/**
 * The listen backlog. After an outage, all clients and sync clients reconnect together, and those that overflow the
 * backlog retry only after 1, 2, 4, … seconds. The kernel caps it at `net.core.somaxconn`.
 */
const BACKLOG = 4096;
/** A row of /proc/net/tcp in the state LISTEN, with its local address and port. */
const LISTENING = /^ *\d+: (\w+):(\w+) \S+ 0A /gm;

/**
 * Makes the server listen. Waits while an outgoing connection holds the port, and calls `onWait` once if so. Throws
 * ADDRESS_IN_USE, HOST_UNRESOLVED or CONFIG_INVALID_VALUE, with the system's error in the detail `errno`.
 */
export async function listenWhenFree(
  server: Server,
  address: Address,
  onWait: (message: string) => void,
  signal?: AbortSignal,
): Promise<void> {
  const { host, port } = address;
  const held = `${addressText(address)} is in use by an outgoing connection`;
  const untilMs = performance.now() + MAX_WAIT_SECONDS * 1000;
  for (let attempt = 0; performance.now() < untilMs; attempt++) {
    try {
      await once(server.listen({ host, port, backlog: BACKLOG }), "listening");
      return;
    } catch (thrown) {
      const error = thrown as NodeJS.ErrnoException & { readonly address?: string };
      if (error.code !== "EADDRINUSE" || (await mayHaveListener(error.address ?? host, port)))
        throw listenError(address, error);
    }
    if (attempt === 0) onWait(`${held}; waiting up to ${MAX_WAIT_SECONDS} s for the port`);
    await sleep(RETRY_MS);
    signal?.throwIfAborted();
  }
  throw new RingtideError(
    "ADDRESS_IN_USE",
    `${held}, even after ${MAX_WAIT_SECONDS} s: restart the program that 'ss -tanp sport = :${port}' shows, and add the port to the sysctl net.ipv4.ip_local_reserved_ports`,
    { details: { errno: "EADDRINUSE", isOutgoing: true } },
  );
}

function listenError({ host, port }: Address, { code, message }: NodeJS.ErrnoException): RingtideError {
  const name = `${host}:${port}`;
  const options = { details: { errno: code } };
  if (code === "EADDRINUSE")
    return new RingtideError(
      "ADDRESS_IN_USE",
      `${name} is in use by another program: stop it or choose another port`,
      options,
    );
  if (code === "ENOTFOUND" || code === "EAI_AGAIN")
    return new RingtideError("HOST_UNRESOLVED", `cannot listen on ${name}: the host name does not resolve`, options);
  return new RingtideError("CONFIG_INVALID_VALUE", `cannot listen on ${name}: ${message}`, options);
}

/** Reads Linux's socket tables, because a test connection could disturb the other program. True on other systems. */
async function mayHaveListener(ip: string, port: number): Promise<boolean> {
  if (!hasProcFileSystem()) return true;
  const tables = await Promise.allSettled([readFile("/proc/net/tcp", "latin1"), readFile("/proc/net/tcp6", "latin1")]);
  const text = tables.map((table) => (table.status === "fulfilled" ? table.value : "")).join("");
  if (text === "") return true;
  const listeners = new BlockList();
  for (const [, hexAddress = "", hexPort = ""] of text.matchAll(LISTENING)) {
    if (Number.parseInt(hexPort, 16) !== port) continue;
    if (isUnspecified(ip) || /^0+$/.test(hexAddress)) return true;
    // The table prints an address as 32-bit words in the machine's byte order.
    const bytes = Buffer.from(hexAddress, "hex");
    if (endianness() === "LE") bytes.swap32();
    if (bytes.length === 4) listeners.addAddress(bytes.join("."), "ipv4");
    else listeners.addAddress(bytes.toString("hex").replace(/.{4}(?!$)/g, "$&:"), "ipv6");
  }
  return listeners.check(ip, ip.includes(":") ? "ipv6" : "ipv4");
}

/**
 * Resets a new outgoing connection that holds a server's port, and returns the reason. If nothing listens on a local
 * port, the kernel may pick that same port as the source, and TCP then connects the socket to itself. Unlike a normal
 * close, a reset frees the port immediately.
 */
export function resetIfOnServerPort(socket: Socket, ownPorts: readonly number[] = []): string | undefined {
  const { localAddress, localPort = 0, remoteAddress, remotePort } = socket;
  const isSelfConnected = localPort === remotePort && localAddress === remoteAddress;
  if (!isSelfConnected && !ownPorts.includes(localPort)) return undefined;
  socket.resetAndDestroy();
  return isSelfConnected
    ? "nothing listens on that port"
    : `the connection was given the local port ${localPort}, which this node needs for listening`;
}
