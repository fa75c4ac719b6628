/** The entry point of one process in a Raft benchmark. `nodes.ts` starts it and requests its reports. */
import { RaftHost } from "./host.ts";
import type { NodeStart } from "./settings.ts";

const host = await RaftHost.open(JSON.parse(process.argv[2] ?? "") as NodeStart);
process.on("message", () => process.send?.(host.report()));
process.on("disconnect", () => process.exit(0)); // the benchmark has exited
process.send?.("ready");
