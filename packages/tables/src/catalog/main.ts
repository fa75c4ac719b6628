/* The PGlite process, which answers one user's statements on the catalog. After an uncaught error, it is replaced. */
import type { EngineCall, EngineOutcome, EngineReply } from "../engine/messages.ts";
import { GatewayPipe } from "../processes/gateway-pipe.ts";
import { CatalogDatabase, startPostgres } from "./database.ts";
import type { CatalogOptions, CatalogRequest, CatalogStarted } from "./messages.ts";
import { encodeRequest, ResponseDecoder } from "./wire-format.ts";

const pipe = new GatewayPipe<unknown, CatalogStarted | EngineCall | EngineOutcome>();

async function start({ user, template }: CatalogOptions): Promise<CatalogDatabase> {
  const postgres = await startPostgres(template);
  // Other users' processes start from this archive, so it is taken before any name or statement arrives.
  const archive = template === undefined ? await postgres.dumpDataDir("gzip") : undefined;
  const database = new CatalogDatabase(postgres, user);
  await database.setUp();
  pipe.send({ template: await archive?.bytes() });
  return database;
}

async function answer(database: CatalogDatabase, request: CatalogRequest): Promise<EngineOutcome> {
  await database.setTables(request.tables);
  let isCanceled = false;
  const response = new ResponseDecoder((part) => {
    // PGlite cannot be interrupted. If a canceled statement continues for long, the gateway kills the process.
    if (isCanceled) return;
    pipe.send({ kind: "part", part });
    isCanceled = (pipe.receive() as EngineReply).kind === "error";
  });
  await database.run(encodeRequest(request), request.statement.settings, (bytes) => response.push(bytes));
  return response.outcome;
}

const database = await start(pipe.receive() as CatalogOptions);
for (;;) pipe.send(await answer(database, pipe.receive() as CatalogRequest));
