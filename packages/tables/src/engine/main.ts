/* The DuckDB process. It serves one user and time zone, one statement at a time. */
import { GatewayPipe } from "../processes/gateway-pipe.ts";
import { openDatabase } from "./database.ts";
import { Engine } from "./engine.ts";
import type { EngineCall, EngineOptions, EngineOutcome, EngineReply, EngineRequest, RouteRequest } from "./messages.ts";

const pipe = new GatewayPipe<EngineOptions | EngineRequest | RouteRequest | EngineReply, EngineCall | EngineOutcome>();
const options = pipe.receive() as EngineOptions;
const engine = new Engine(await openDatabase(options), options.timeZone, (call) => {
  pipe.send(call);
  return pipe.receive() as EngineReply;
});
for (;;) pipe.send(await engine.run(pipe.receive() as EngineRequest | RouteRequest));
