import { databasePath, RingtideError } from "@ringtide/common";

const NAME = String.raw`(\w+|"(?:[^"\\]|\\.)*")`;
const CREATE = new RegExp(`^CREATE DATABASE ${NAME}(?: WITH NAME ${NAME})?$`);
const CONTEXT = /^# CONTEXT-(DATABASE|RETENTION-POLICY):(.*)$/;

/**
 * Follows the structure of a file from `influx_inspect export`. Its comments say which database and retention policy
 * the next lines are from, so ignoring them would mix raw and downsampled points in the same series.
 *
 * The request chooses the database. It also chooses the policy if it has `rp`, or a bucket such as `db/rp`. Otherwise
 * the file does.
 */
export class ExportFile {
  /** The storage group for the next lines. */
  path: string;
  /** True between `# DDL` and `# DML`, where lines are statements. */
  isInHeader = false;
  readonly database: string;
  readonly hasPolicy: boolean;
  /** The first database and policy that the file has named. */
  readonly first = new Map<string, string>();

  /** `policy` is empty if the request has none. `path` is where lines go until the file names a policy. */
  constructor(database: string, policy: string, path: string = databasePath(database, policy)) {
    this.database = database;
    this.hasPolicy = policy !== "" || database.includes("/");
    this.path = path;
  }

  /** Restores a file that was passed between threads. That is why its fields are public. */
  static fromClone(clone: ExportFile): ExportFile {
    return Object.assign(new ExportFile(clone.database, ""), clone);
  }

  /** Reads a comment or a line of the header. Returns false for a line that must be parsed as points. */
  takes(text: string, line: number): boolean {
    if (text === "# DDL" || text === "# DML") this.isInHeader = text === "# DDL";
    const [, kind, name = ""] = CONTEXT.exec(text) ?? [];
    if (kind === "DATABASE") this.#requireOne("databases", name.trim(), line);
    else if (kind !== undefined) this.#usePolicy(name.trim(), line);
    const [, database, policy] = CREATE.exec(text) ?? [];
    if (database === undefined) return text.startsWith("#");
    // The header names everything in the file, so a mixture is refused before anything is written.
    this.#requireOne("databases", unquoted(database), line);
    if (policy !== undefined) this.#usePolicy(unquoted(policy), line);
    return true;
  }

  #usePolicy(name: string, line: number): void {
    if (this.hasPolicy) this.#requireOne("retention policies", name, line);
    else if (!this.isInHeader) this.path = databasePath(this.database, name);
  }

  #requireOne(what: "databases" | "retention policies", name: string, line: number): void {
    const first = this.first.get(what) ?? name;
    this.first.set(what, first);
    if (name === first) return;
    const names = [first, name].map((one) => JSON.stringify(one.slice(0, 100))).join(" and ");
    const advice =
      what === "databases" ? "export one database at a time, or use influx -import" : "remove the policy from the URL";
    const written = this.isInHeader ? "" : ". Lines before it may have been written";
    throw new RingtideError(
      "REQUEST_INVALID",
      `line ${line}: the export has the ${what} ${names}, which this request would mix: ${advice}${written}`,
    );
  }
}

function unquoted(name: string): string {
  return name.startsWith('"') ? name.slice(1, -1).replaceAll(/\\(.)/g, "$1") : name;
}
