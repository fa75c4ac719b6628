import { connect, type Session } from "@ringtide/client";
import { amount } from "@ringtide/testkit/testing";
import { expect } from "vitest";
import { strongRows } from "./load.ts";
import type { Pace } from "./pace.ts";
import type { Client } from "./released-programs.ts";

export const HOSTS = "root.hosts";
/** Each round writes one row to this many devices. The oldest NEW_DEVICES of them are replaced for the next round. */
const DEVICES = 40;
const NEW_DEVICES = 2;
const APART_MS = amount(500, 50);
/** The `id` of a row is its round times this, plus the number of its device. */
const ID_STEP = 1_000_000;

const devicesOf = (round: number): number[] => Array.from({ length: DEVICES }, (_, i) => round * NEW_DEVICES + i);

/**
 * A fleet that sends single rows, and in which new devices keep appearing. The client libraries take turns. The time of
 * a row is its round, and its series `id` identifies it, so that a copy in any form can be checked.
 */
export class Hosts {
  readonly refused: string[] = [];
  /** The number of rounds that have ended. */
  rounds = 0;
  #running = true;
  #done: Promise<unknown> = Promise.resolve();

  async start(clients: readonly Client[], addresses: readonly string[], pace: Pace): Promise<void> {
    const writers = await Promise.all(
      clients.map(async (client) => ({ client, session: await client.connect({ addresses }) })),
    );
    const write = async () => {
      while (this.#running)
        for (const { client, session } of writers) {
          await this.#round(client, session);
          await pace.pause(APART_MS);
        }
      for (const { session } of writers) await session.close();
    };
    this.#done = write();
  }

  async #round({ tabletFromArrays }: Client, session: Session): Promise<void> {
    const round = this.rounds;
    const tablets = devicesOf(round).map((number) => {
      const columns = [
        { name: "id", type: "DOUBLE" as const, values: [round * ID_STEP + number] },
        { name: "state", type: "TEXT" as const, values: [`state ${round % 3}`] },
      ];
      return tabletFromArrays({ device: `${HOSTS}.h${number}`, times: [round], columns });
    });
    await session.insert(tablets).catch((error: unknown) => this.refused.push(`round ${round} of the hosts: ${error}`));
    this.rounds++;
  }

  /** True if there are enough `ids` for the first `rounds`. */
  areAllIn(ids: readonly number[], rounds: number): boolean {
    return new Set(ids.filter((id) => id < rounds * ID_STEP)).size >= rounds * DEVICES;
  }

  /** Checks that `ids` has each row of the first `rounds` exactly once. */
  expectAll(ids: readonly number[], rounds: number): void {
    const written = Array.from({ length: rounds }, (_, round) => devicesOf(round).map((n) => round * ID_STEP + n));
    expect(rounds).toBeGreaterThan(0);
    expect(ids.filter((id) => id < rounds * ID_STEP).sort((a, b) => a - b)).toEqual(written.flat());
  }

  /** Stops sending requests. Used when a test has failed. */
  abandon(): void {
    this.#running = false;
  }

  async stop(): Promise<void> {
    this.#running = false;
    await this.#done;
  }
}

/** Reads the `id` of all rows below `path`, and checks that each is in its device and at its time. */
export async function rowsOfHosts(address: string, path = HOSTS): Promise<readonly number[]> {
  const session = await connect({ addresses: [address] });
  try {
    const rows = await strongRows(session, `SELECT id, state FROM ${path}.* ALIGN BY DEVICE`);
    const misplaced = rows.filter(({ time, values: [device, id, state] }) => {
      const number = Number(id) - Number(time) * ID_STEP;
      return device !== `${path}.h${number}` || state !== `state ${Number(time) % 3}`;
    });
    expect(misplaced).toEqual([]);
    return rows.map(({ values: [, id] }) => Number(id));
  } finally {
    await session.close();
  }
}
