import { type Session, type TabletColumn, tabletFromArrays } from "@ringtide/client";
import { asRingtideError, counted, hasCode, type Precision, RingtideError } from "@ringtide/common";
import { withPasswordFlag } from "@ringtide/common/node";
import {
  checkPort,
  commandLine,
  type Operate,
  print,
  runProgram,
  SESSION_FLAGS,
  withHelpLast,
  withSession,
} from "@ringtide/program";
import { SAVE_DASHBOARD } from "./dashboard.ts";
import { DATABASE, MACHINES, simulate, TYPES, UNITS, ZONE } from "./plant.ts";

/* Entry point of demo-plant.sh. */

const USAGE = `$0 [-h HOST] [-p PORT]

Load three weeks of a simulated plant into the new database ${DATABASE} of a running cluster, and add a dashboard for it to the web console. The recipes in the manual query this plant. To remove it, run DELETE DATABASE ${DATABASE}.`;

async function createDatabase(session: Session): Promise<void> {
  try {
    // A default TTL would hide the points, which have fixed dates.
    await session.execute(`CREATE DATABASE ${DATABASE} WITH TTL=INF`);
  } catch (error) {
    if (!hasCode(error, "STORAGE_GROUP_EXISTS")) throw error;
    const advice = `If you do not need its data, run DELETE DATABASE ${DATABASE} and try again`;
    throw new RingtideError(error.code, `${DATABASE} already exists, so nothing was loaded. ${advice}`);
  }
}

/** The plant is useful without its dashboard, which needs MAINTAIN. */
async function addDashboard(operate: Operate): Promise<void> {
  try {
    await operate(SAVE_DASHBOARD);
    print('The web console now has the dashboard "Demo plant".');
  } catch (error) {
    if (hasCode(error, "DASHBOARD_CONFLICT", "DASHBOARD_EXISTS"))
      print("The existing dashboard of the plant was kept.");
    else print(`The dashboard of the plant was not added: ${asRingtideError(error).message}`);
  }
}

async function load(session: Session, operate: Operate): Promise<void> {
  await createDatabase(session);
  const precision = session.cluster.precision as Precision;
  let points = 0;
  for (const machine of MACHINES) {
    const device = `${DATABASE}.${machine.name}`;
    const tags = `TAGS(line='${machine.line}', vendor='${machine.vendor}')`;
    for (const [name, type] of Object.entries(TYPES)) {
      const unit = name in UNITS ? ` ATTRIBUTES(unit='${UNITS[name]}')` : "";
      await session.execute(`CREATE TIMESERIES ${device}.${name} ${type} ${tags}${unit}`);
    }
    for (const { measurement, timesMs, values } of simulate(machine)) {
      const columns = [{ name: measurement, type: TYPES[measurement], values } as TabletColumn];
      await session.insert(tabletFromArrays({ device, times: timesMs.map((ms) => new Date(ms)), columns, precision }));
      points += values.length;
    }
  }
  print(`loaded ${counted(points, "point")} of ${MACHINES.length} machines into ${DATABASE}`);
  await addDashboard(operate);
  print(`Open the SQL shell with --zone ${ZONE}, and try:`);
  print(`  SELECT consumption(kwh) FROM ${DATABASE}.* GROUP BY ([2025-03-17, 2025-04-07), 1w) ALIGN BY TAGS(line);`);
}

await runProgram(async (argv) => {
  const parser = commandLine("demo-plant.sh", withPasswordFlag(argv))
    .usage(USAGE)
    .options(SESSION_FLAGS)
    .example("$0 -h 10.0.0.1 -u root", "load the plant, after asking for the password")
    .check(({ port }) => {
      checkPort(port);
      return true;
    })
    .demandCommand(0, 0)
    .strict();
  await withSession(await withHelpLast(parser).parseAsync(), new AbortController().signal, load);
});
