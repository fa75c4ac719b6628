/* The calls of the console's import page. A user can reach only their own uploads. */

import { RingtideError } from "@ringtide/common";
import type { UserRoute } from "@ringtide/http";
import type { ImportBeginning } from "@ringtide/proto";
import type { Caller, Principal, ServingNode } from "@ringtide/session";
import * as v from "valibot";
import type { Readiness } from "../../readiness.ts";
import { type ConsoleCall, type ConsoleRequest, callRoute, errorResponse, jsonResponse } from "../call.ts";
import { findUpload, type HeldUpload, missingUpload, rejectedRows, serveUploads, type UploadAction } from "./holder.ts";
import type { Upload } from "./upload.ts";
import type { Uploads } from "./uploads.ts";

const textUpTo = (length: number) => v.pipe(v.string(), v.nonEmpty(), v.maxLength(length));
const BEGINNING = v.object({
  name: textUpTo(255),
  sizeBytes: v.pipe(v.number(), v.safeInteger(), v.minValue(0)),
  zone: textUpTo(64),
});
const FLAGS = v.pipe(v.array(textUpTo(10_000)), v.maxLength(200));

export function importRoutes(uploads: Uploads, readiness: Readiness): readonly UserRoute<Caller>[] {
  return [
    ...importCalls(uploads).map((call) => callRoute(call, readiness)),
    {
      path: "/console/import/upload",
      methods: ["POST"],
      async handle(request, { node, principal }) {
        const upload = await uploadHere(uploads, node, principal, String(request.query.get("id")));
        await upload.receive(principal, request.binaryChunks());
        return jsonResponse(upload.state);
      },
      errorResponse,
    },
    {
      path: "/console/import/rejected",
      methods: ["GET"],
      async handle(request, { node, principal }) {
        const id = String(request.query.get("id"));
        const upload = (await findUpload(uploads, node.cluster, principal, id)) ?? missingUpload();
        const table = Number(request.query.get("table"));
        const { written } = upload.state;
        if (!(written?.tables ?? [written])[table]?.rejected)
          throw new RingtideError("REQUEST_INVALID", "no row was rejected");
        return {
          status: 200,
          headers: { "content-type": "text/csv; charset=utf-8" },
          body: rejectedRows(upload, table),
        };
      },
      errorResponse,
    },
  ];
}

function importCalls(uploads: Uploads): readonly ConsoleCall[] {
  const find = ({ serving, principal, body }: ConsoleRequest): Promise<HeldUpload | undefined> =>
    findUpload(uploads, serving.cluster, principal, String(body["id"]));
  const change = (name: string, actionOf: (request: ConsoleRequest) => UploadAction): ConsoleCall => ({
    name: `import/${name}`,
    method: "POST",
    needs: [],
    async answer(request) {
      const upload = await find(request);
      return (await upload?.act(actionOf(request)))?.state ?? missingUpload();
    },
  });
  return [
    {
      name: "import/begin",
      method: "POST",
      needs: [],
      answer: async ({ serving, principal, body }) =>
        (await begin(uploads, serving, principal, parsed(BEGINNING, body))).state,
    },
    {
      name: "import/state",
      method: "GET",
      needs: [],
      // An upload that has expired is no error. Its state is empty.
      answer: async (request) => (await find(request))?.state,
    },
    change("preview", ({ body }) => ({ kind: "preview", flags: parsed(FLAGS, body["flags"]) })),
    change("run", () => ({ kind: "run" })),
    change("stop", () => ({ kind: "stop" })),
    {
      name: "import/remove",
      method: "POST",
      needs: [],
      async answer(request) {
        const upload = await find(request);
        await upload?.act({ kind: "remove" });
      },
    },
  ];
}

type Node = Pick<ServingNode, "cluster" | "sessions">;

/** The file stays on the node that receives it, so that node takes over an upload that began on another one. */
async function uploadHere(uploads: Uploads, node: Node, principal: Principal, id: string): Promise<Upload> {
  const held = (await findUpload(uploads, node.cluster, principal, id)) ?? missingUpload();
  if (held.isLocal) return uploads.find(principal.name, id) ?? missingUpload();
  const { name, sizeBytes, defaults, step, isRunning, error } = held.state;
  if (step !== "upload" || isRunning || error !== undefined)
    throw new RingtideError("REQUEST_INVALID", "the file was already sent");
  const upload = await begin(uploads, node, principal, { name, sizeBytes, zone: defaults.zone }, id);
  await held.act({ kind: "remove" });
  return upload;
}

/** Only a user who may insert somewhere can use the node's disk. Each insert checks its own series later. */
async function begin(
  uploads: Uploads,
  { cluster, sessions }: Node,
  principal: Principal,
  file: ImportBeginning,
  id?: string,
): Promise<Upload> {
  const privilege = "INSERT_TIMESERIES";
  const [allowed = "root"] = cluster.metaState.access.allowedPaths(principal.name, privilege, "root");
  await sessions.require(principal, [{ privilege, path: allowed }], "an upload");
  serveUploads(uploads, cluster);
  return await uploads.begin(principal.name, file, allowed === "root" ? "root.imports" : allowed, id);
}

function parsed<T>(schema: v.GenericSchema<unknown, T>, value: unknown): T {
  const result = v.safeParse(schema, value);
  if (result.success) return result.output;
  throw new RingtideError("REQUEST_INVALID", `invalid request: ${v.summarize(result.issues)}`);
}
