import { asRingtideError, type RingtideError } from "@ringtide/common";
import { type RoundReport, Sender, type SenderSettings } from "@ringtide/sync-client";
import { simCompression } from "../../ports/sim-compression.ts";
import { writeOwnerFiles } from "../plain-cluster.ts";
import type { SimNode } from "../sim-node.ts";

export type SimSenderSettings = Omit<SenderSettings, "dataDirectory" | "targetName">;

/** A sync client on the machine of a simulated node. It outlives the node's process, and ends with the machine. */
export class SimSender {
  readonly node: SimNode;
  readonly #settings: () => SimSenderSettings;
  readonly #onRound: (report: RoundReport) => void;
  #stop = new AbortController();
  /** The error with which the last process exited on its own. */
  failure: RingtideError | undefined;

  /** The settings are read at each start. */
  constructor(node: SimNode, settings: () => SimSenderSettings, onRound: (report: RoundReport) => void) {
    this.node = node;
    this.#settings = settings;
    this.#onRound = onRound;
  }

  get runs(): boolean {
    return this.node.machine.beside !== undefined;
  }

  start(): void {
    const process = this.node.machine.startBeside();
    this.#stop = new AbortController();
    const { signal } = this.#stop;
    const { net } = process;
    const life = async () => {
      await writeOwnerFiles(process, this.node);
      const ports = { ...process, compression: simCompression, netToNode: () => net };
      const settings = { ...this.#settings(), dataDirectory: "/data", targetName: "centre" };
      const sender = await Sender.open(ports, settings, { onRound: this.#onRound });
      await sender.run(signal);
    };
    life().catch((error: unknown) => {
      if (this.node.machine.beside !== process) return;
      this.failure = asRingtideError(error);
      this.kill();
    });
  }

  /** Like kill -9. */
  kill(): void {
    this.#stop.abort();
    this.node.machine.killBeside();
  }
}
