/* The PGlite process, which answers statements on the catalog. After an uncaught error, it is replaced. */
import type { EngineCall, EngineOutcome, EngineReply } from "../engine/messages.ts";
import { GatewayPipe } from "../processes/gateway-pipe.ts";
import { CatalogDatabase, createTemplate, startPostgres } from "./database.ts";
import type { CatalogOptions, CatalogRequest, CatalogStarted } from "./messages.ts";
import { encodeRequest, ResponseDecoder } from "./wire-format.ts";

const pipe = new GatewayPipe<unknown, CatalogStarted | EngineCall | EngineOutcome>();

async function start(template: Uint8Array): Promise<CatalogDatabase> {
  const database = new CatalogDatabase(await startPostgres(template));
  await database.setUp();
  pipe.send({ template: undefined });
  return database;
}

async function answer(database: CatalogDatabase, request: CatalogRequest): Promise<EngineOutcome> {
  await database.setUser(request.user);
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

const { template } = pipe.receive() as CatalogOptions;
if (template === undefined) pipe.send({ template: await createTemplate() });
else {
  const database = await start(template);
  for (;;) pipe.send(await answer(database, pipe.receive() as CatalogRequest));
}
