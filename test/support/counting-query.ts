import { connect, type Session } from "@ringtide/client";
import { eventually } from "@ringtide/testkit/testing";
import { expect } from "vitest";

/** A continuous query that counts rows per second. Every window gets a point, so a skipped window is detectable. */
export class CountingQuery {
  readonly #session: Session;

  private constructor(session: Session) {
    this.#session = session;
  }

  static async create(addresses: readonly string[]): Promise<CountingQuery> {
    const session = await connect({ addresses });
    try {
      await session.execute("INSERT INTO root.counting.source(time, s) VALUES (1, 1)");
      await session.execute(
        "CREATE CQ counting BEGIN SELECT count(s) INTO root.counting.target(n) FROM root.counting.source GROUP BY (1s) END",
      );
      await eventually("the first run has made the target", async () => {
        return (await (await session.execute("SHOW TIMESERIES root.counting")).toArray()).length === 2;
      });
      return new CountingQuery(session);
    } catch (error) {
      await session.close();
      throw error;
    }
  }

  /** Returns the node that runs the query. */
  async node(): Promise<number> {
    return Number(await this.#shown("node"));
  }

  /** Returns the number of points that the last run wrote, or undefined if the cluster does not record it yet. */
  async points(): Promise<unknown> {
    return (await this.#shown("points")) ?? undefined;
  }

  async #shown(column: string): Promise<unknown> {
    const result = await this.#session.execute("SHOW CONTINUOUS QUERIES");
    const row = (await result.toArray()).find(({ values }) => values[0] === "counting");
    return row?.values[result.columns.findIndex(({ name }) => name === column)];
  }

  /** Waits until the window of the current second and all earlier ones are written. Missed windows follow the newest one. */
  async catchesUp(): Promise<void> {
    const nowMs = Date.now();
    const progress = async (): Promise<object> => {
      const rows = await (await this.#session.execute("SELECT n FROM root.counting.target")).toArray();
      const starts = rows.map(({ time }) => Number(time));
      return {
        isCurrent: (starts.at(-1) ?? 0) >= nowMs,
        gapsAfter: starts.slice(0, -1).filter((start, i) => starts[i + 1] !== start + 1000),
      };
    };
    await expect.poll(progress).toEqual({ isCurrent: true, gapsAfter: [] });
  }

  async drop(): Promise<void> {
    await this.#session.execute("DROP CQ counting").finally(() => this.#session.close());
  }
}
