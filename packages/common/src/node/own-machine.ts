import { networkInterfaces } from "node:os";
import { isLoopback } from "../config/addresses.ts";
import { systemClock } from "./clock.ts";

/** Listing the interfaces takes several system calls, and every HTTP request logs in. */
const KEEP_MS = 1000;

let listed: { readonly addresses: ReadonlySet<string>; readonly untilMs: number } | undefined;

/** True for loopback, and for the addresses of this machine's interfaces. It resolves no names. */
export function isOwnMachine(host: string): boolean {
  const address = host.replace(/^::ffff:/, "");
  if (isLoopback(address)) return true;
  const nowMs = systemClock.monotonicMs();
  if (listed === undefined || nowMs >= listed.untilMs) {
    const interfaces = Object.values(networkInterfaces()).flatMap((entries) => entries ?? []);
    listed = { addresses: new Set(interfaces.map((entry) => entry.address)), untilMs: nowMs + KEEP_MS };
  }
  return listed.addresses.has(address);
}
