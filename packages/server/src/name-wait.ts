import { Deadline, hasCode, msText, RingtideError, sleep, unlessAborted } from "@ringtide/common";
import type { NodeOptions } from "./node-options.ts";
import type { Readiness } from "./readiness.ts";

const PAUSE_MS = 300;
const REPORT_EVERY_MS = 10_000;

/**
 * Waits for host names that do not resolve yet, and logs the wait. Containers get their names only once they run.
 * Neither this class nor the network layer caches lookups, so a name works as soon as the system resolver has it.
 */
export class NameWait {
  readonly #options: NodeOptions;
  readonly #readiness: Readiness;
  readonly #limit: Deadline | undefined;
  #unresolved: readonly string[] = [];
  #reportAtMs = 0;

  constructor(options: NodeOptions, readiness: Readiness) {
    const { formationTimeoutMs } = options.config;
    this.#options = options;
    this.#readiness = readiness;
    this.#limit = formationTimeoutMs === 0 ? undefined : new Deadline(options.ports.clock, formationTimeoutMs);
  }

  async until(host: string): Promise<void> {
    const { ports, signal } = this.#options;
    while ((await this.unresolvedOf([{ host }])).length > 0) await sleep(ports.clock, PAUSE_MS, signal);
  }

  /** Returns the names that do not resolve right now. Throws HOST_UNRESOLVED after formation_timeout_ms. */
  async unresolvedOf(addresses: readonly { readonly host: string }[]): Promise<readonly string[]> {
    const { resolves, signal } = this.#options;
    if (resolves === undefined) return [];
    const hosts = [...new Set(addresses.map(({ host }) => host))];
    // An unreachable name server can block a lookup for longer than a shutdown may take.
    const found = await unlessAborted(Promise.all(hosts.map((host) => resolves(host))), signal);
    this.#report(hosts.filter((_, i) => !found[i]));
    if (this.#unresolved.length > 0 && this.#limit?.isOver) throw this.#gaveUp();
    return this.#unresolved;
  }

  /** Call once the node is a member and needs no more names to start. */
  end(): void {
    this.#report([]);
  }

  /** Replaces NOT_FORMED with HOST_UNRESOLVED if seed names were still unresolved. Other errors pass unchanged. */
  explain(error: unknown): unknown {
    return hasCode(error, "NOT_FORMED") && this.#unresolved.length > 0 ? this.#gaveUp() : error;
  }

  #report(unresolved: readonly string[]): void {
    const { clock, logger } = this.#options.ports;
    const isNew = unresolved.join() !== this.#unresolved.join();
    this.#unresolved = unresolved;
    const reason = unresolved.length === 0 ? undefined : `${textOf(unresolved)} yet`;
    this.#readiness.waitsBecause(reason);
    if (reason === undefined || (!isNew && clock.monotonicMs() < this.#reportAtMs)) return;
    this.#reportAtMs = clock.monotonicMs() + REPORT_EVERY_MS;
    logger.warn("waiting for host names to resolve", { code: "HOST_UNRESOLVED", reason });
  }

  #gaveUp(): RingtideError {
    const limit = msText(this.#options.config.formationTimeoutMs);
    return new RingtideError(
      "HOST_UNRESOLVED",
      `${textOf(this.#unresolved)} within formation_timeout_ms (${limit}): check cluster_rpc_ip, seed_nodes and the name server`,
      { details: { host: this.#unresolved[0] ?? "" } },
    );
  }
}

function textOf(hosts: readonly string[]): string {
  const names = hosts.map((host) => `'${host}'`).join(", ");
  return hosts.length === 1 ? `host name ${names} does not resolve` : `host names ${names} do not resolve`;
}
