import { connect, type Session } from "@ringtide/client";
import { flushEveryReplica } from "../checkpoint.ts";
import { checkCount } from "../count.ts";
import { Loader, type Walks } from "../load.ts";
import type { Case } from "../query-cases.ts";
import { timeQuery } from "../timing.ts";
import type { Build } from "../two-builds.ts";
import { groupsOf, POINTS_PER_PASS } from "../workload.ts";
import type { Side } from "./side.ts";

/** Ringtide's side of the comparison: a running cluster. */
export class OwnSide implements Side {
  readonly pids: readonly number[];
  readonly #addresses: readonly string[];
  readonly #loader: Loader;
  readonly #session: Session;
  readonly #pointsAPass: number;
  #pass = 0;

  private constructor({ nodes, addresses }: Build, loader: Loader, session: Session, share: number) {
    this.pids = nodes.map(({ pid }) => pid);
    this.#addresses = addresses;
    this.#loader = loader;
    this.#session = session;
    this.#pointsAPass = share * POINTS_PER_PASS;
  }

  /** Writes the query data and connects. */
  static async open(target: Build, walks: Walks, share: number): Promise<OwnSide> {
    const { addresses } = target;
    const loader = await Loader.open("query", walks, addresses);
    await loader.pass(0);
    await loader.close();
    await flushEveryReplica(addresses);
    const session = await connect({ addresses });
    return new OwnSide(target, await Loader.open("ingest", walks, addresses), session, share);
  }

  nextPass() {
    return async () => {
      const before = this.#loader.points;
      this.#loader.goOn = () => this.#loader.points - before < this.#pointsAPass;
      await this.#loader.pass(this.#pass++);
      return this.#loader.points - before;
    };
  }

  /** Acknowledged points are readable immediately. */
  untilReadable(): Promise<void> {
    return Promise.resolve();
  }

  untilInFiles(): Promise<void> {
    return flushEveryReplica(this.#addresses);
  }

  checkPoints(): Promise<void> {
    return checkCount(this.#addresses, groupsOf("ingest"), this.#loader.points);
  }

  timeQuery(query: Case, repetition: number): Promise<number> {
    return timeQuery(this.#session, query.at(repetition));
  }

  async close(): Promise<void> {
    await this.#loader.close();
    await this.#session.close();
  }
}
