import { execFileSync } from "node:child_process";
import { ringtideCommand, startTables, type Tables } from "../../e2e/tables/support.ts";

const START_MS = Date.UTC(2025, 0, 1);
const MINUTES = 120;

/** Returns (Acme, 240, 15.5) and (Borg, 120, 30.5). */
export const JOIN =
  "SELECT a.maker, count(*) AS n, avg(p.flow) AS flow FROM plant.pumps p JOIN files.assets a USING (pump) GROUP BY 1 ORDER BY 1";
/** Compares 360^5 combinations of rows. */
export const ENDLESS =
  "SELECT max(a.flow + b.flow + c.flow + d.flow + e.flow) FROM pumps a, pumps b, pumps c, pumps d, pumps e";

export interface Site {
  readonly tables: Tables;
  /** The connection settings in the variables of libpq, and the two statements. */
  readonly env: Readonly<Record<string, string>>;
}

/** Starts a gateway that requires TLS. Its user may read three pumps, but not the database `secret`. */
export async function startSite(directory: string): Promise<Site> {
  execFileSync(ringtideCommand(), ["certs", "--out", directory, "127.0.0.1"], { stdio: "pipe" });
  const tables = await startTables({
    flags: ["--listen-cert", `${directory}/127.0.0.1.crt`, "--listen-key", `${directory}/127.0.0.1.key`],
    files: { "assets.csv": "pump,maker\np1,Acme\np2,Acme\np3,Borg\n" },
  });
  for (const pump of [1, 2, 3]) {
    const lines = Array.from({ length: MINUTES }, (_, minute) => {
      const fields = `flow=${10 * pump + (minute % 2)},rpm=${minute}i,running=true,state="grün"`;
      return `pumps,pump=p${pump} ${fields} ${START_MS + 60_000 * minute}`;
    });
    await tables.write("plant", lines.join("\n"));
  }
  await tables.write("secret", "wages amount=1 1");
  await tables.session.execute("CREATE USER analyst 'analyst-password'");
  await tables.session.execute("GRANT USER analyst PRIVILEGES READ_TIMESERIES ON root.plant");
  await tables.session.execute("ALTER USER root SET PASSWORD 'root-password'");
  const env = {
    PGHOST: "127.0.0.1",
    PGPORT: `${tables.port}`,
    PGUSER: "analyst",
    PGPASSWORD: "analyst-password",
    PGDATABASE: "ringtide",
    PGSSLMODE: "verify-full",
    PGSSLROOTCERT: `${directory}/ca.crt`,
    JOIN,
    ENDLESS,
  };
  return { tables, env };
}
