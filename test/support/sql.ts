import { type ConnectOptions, connect, type ExecuteOptions, type Session } from "@ringtide/client";
import { onTestFinished } from "vitest";
import { NO_TIMEOUTS } from "./cluster.ts";

/** The time of a row, if the result has times, and then its values. */
export type Cells = readonly unknown[];

/** A session with shorthands for statements and their rows. */
export class Sql {
  readonly session: Session;

  private constructor(session: Session) {
    this.session = session;
  }

  /** Opens a session that is closed when the test ends. */
  static async connect(options: ConnectOptions): Promise<Sql> {
    const session = await connect({ ...NO_TIMEOUTS, ...options });
    onTestFinished(() => session.close());
    return new Sql(session);
  }

  async run(...statements: readonly string[]): Promise<void> {
    for (const statement of statements) await this.session.execute(statement);
  }

  async rows(statement: string, options?: ExecuteOptions): Promise<Cells[]> {
    const result = await this.session.execute(statement, options);
    return (await result.toArray()).map(({ time, values }) => (time === undefined ? values : [time, ...values]));
  }

  /** Path and type of each series at or below the path. */
  async series(path: string): Promise<string[]> {
    return (await this.rows(`SHOW TIMESERIES ${path}`)).map(([name, , , type]) => `${String(name)} ${String(type)}`);
  }
}
