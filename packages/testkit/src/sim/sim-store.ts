import { type ErrorCode, RingtideError, sleep } from "@ringtide/common";
import type { BrowsableStore, ObjectStore } from "@ringtide/object-store";
import type { Process, World } from "../ports/world.ts";

/** An in-memory object store shared by a world. A call may take effect after its caller has died or given up. */
export class SimStore {
  /** Keyed by URL. */
  readonly objects = new Map<string, Uint8Array>();
  /** If set, all calls fail with this code. */
  refusal: ErrorCode | undefined;
  /** The share of writes that return an error although they take effect, possibly much later. */
  lossChance = 0;
  /** Makes `create` overwrite existing objects, as some stores do. */
  ignoresConditions = false;
  /** Called for each object that `create` has written. */
  onCreated: (url: string, bytes: Uint8Array) => void = () => undefined;
  lostAnswers = 0;
  readonly #world: World;

  constructor(world: World) {
    this.#world = world;
  }

  /** Returns a view for checks, which responds immediately and never fails. */
  view(url: string): ObjectStore {
    return this.#storeOf(url, async (act) => act());
  }

  /** Returns a view for a process, with latency and faults. */
  open(url: string, { clock, random }: Process): BrowsableStore {
    return this.#storeOf(url, async (act, kind) => {
      await sleep(clock, random.between(0.1, 2));
      if (this.refusal !== undefined) throw new RingtideError(this.refusal, `${url} does not take the call`);
      const isLost = kind !== "read" && random.chance(this.lossChance);
      const delayMs =
        isLost && random.chance(0.5) ? random.between(0, 10_000) : random.between(0, kind === "put" ? 300 : 10);
      let result: ReturnType<typeof act> | undefined;
      this.#world.network.owner.after(delayMs, "store", () => {
        result = act();
      });
      if (!isLost) {
        // Clocks run at different rates.
        while (result === undefined) await sleep(clock, delayMs + 1);
        return result;
      }
      this.lostAnswers++;
      throw new RingtideError("NET_TIMEOUT", `${url} has not answered`);
    });
  }

  #storeOf(url: string, call: <T>(act: () => [T], kind: "read" | "put" | "change") => Promise<[T]>): BrowsableStore {
    const { objects } = this;
    return {
      url,
      read: async (name, offset, length) =>
        (await call(() => [objects.get(`${url}/${name}`)?.subarray(offset, offset + length)], "read"))[0],
      create: async (name, bytes) => (await call(() => [this.#create(`${url}/${name}`, bytes)], "change"))[0],
      put: async (name, { sizeBytes, read }) => {
        const bytes = await read(0, sizeBytes);
        await call(() => [objects.set(`${url}/${name}`, bytes)], "put");
      },
      remove: async (name) => void (await call(() => [objects.delete(`${url}/${name}`)], "change")),
      folders: async () => {
        const [keys] = await call(() => [Array.from(objects.keys())], "read");
        const names = keys.flatMap((key) =>
          key.startsWith(`${url}/`)
            ? key
                .slice(url.length + 1)
                .split("/")
                .slice(0, -1)
                .slice(0, 1)
            : [],
        );
        return Array.from(new Set(names));
      },
      async *list(folder) {
        const [all] = await call(() => [Array.from(objects)], "read");
        for (const [key, { length }] of all)
          if (key.startsWith(folder === "" ? `${url}/` : `${url}/${folder}/`))
            yield { name: key.slice(url.length + 1), sizeBytes: length };
      },
    };
  }

  #create(url: string, bytes: Uint8Array): boolean {
    if (this.objects.has(url) && !this.ignoresConditions) return false;
    this.objects.set(url, bytes);
    this.onCreated(url, bytes);
    return true;
  }
}
