/* The calls of the console's import page. A user can reach only their own uploads. */

import { createReadStream } from "node:fs";
import { RingtideError } from "@ringtide/common";
import type { UserRoute } from "@ringtide/http";
import type { Caller, Principal } from "@ringtide/session";
import * as v from "valibot";
import type { Readiness } from "../../readiness.ts";
import { type ConsoleCall, type ConsoleRequest, callRoute, errorResponse, jsonResponse } from "../call.ts";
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
      async handle(request, { principal }) {
        const upload = uploadOf(uploads, principal, request.query.get("id"));
        await upload.receive(principal, request.binaryChunks());
        return jsonResponse(upload.state);
      },
      errorResponse,
    },
    {
      path: "/console/import/rejected",
      methods: ["GET"],
      handle(request, { principal }) {
        const { state, rejectsPath } = uploadOf(uploads, principal, request.query.get("id"));
        if (!state.written?.rejected) throw new RingtideError("REQUEST_INVALID", "no row was rejected");
        return { status: 200, headers: { "content-type": "text/csv; charset=utf-8" }, body: bytesOf(rejectsPath) };
      },
      errorResponse,
    },
  ];
}

function importCalls(uploads: Uploads): readonly ConsoleCall[] {
  const change = (name: string, act: (upload: Upload, request: ConsoleRequest) => unknown): ConsoleCall => ({
    name: `import/${name}`,
    method: "POST",
    needs: [],
    async answer(request) {
      const upload = uploadOf(uploads, request.principal, request.body["id"]);
      await act(upload, request);
      return upload.state;
    },
  });
  return [
    {
      name: "import/begin",
      method: "POST",
      needs: [],
      answer: async (request) => (await begin(uploads, request)).state,
    },
    {
      name: "import/state",
      method: "GET",
      needs: [],
      // An upload that has expired is no error. Its state is empty.
      answer: ({ principal, body }) => uploads.find(principal.name, String(body["id"]))?.state,
    },
    change("preview", async (upload, { principal, body }) => {
      const flags = parsed(FLAGS, body["flags"]);
      if (upload.state.step === "preview") await upload.stop();
      upload.preview(principal, flags);
    }),
    change("run", (upload, { principal }) => upload.import(principal)),
    change("stop", (upload) => upload.stop()),
    {
      name: "import/remove",
      method: "POST",
      needs: [],
      async answer({ principal, body }) {
        const upload = uploads.find(principal.name, String(body["id"]));
        if (upload !== undefined) await uploads.remove(upload);
      },
    },
  ];
}

function uploadOf(uploads: Uploads, { name }: Principal, id: unknown): Upload {
  const upload = uploads.find(name, String(id));
  if (upload !== undefined) return upload;
  throw new RingtideError("REQUEST_INVALID", "the node no longer has this file: choose it again");
}

/** Only a user who may insert somewhere can use the node's disk. Each insert checks its own series later. */
async function begin(uploads: Uploads, { serving, principal, body }: ConsoleRequest): Promise<Upload> {
  const privilege = "INSERT_TIMESERIES";
  const [allowed = "root"] = serving.cluster.metaState.access.allowedPaths(principal.name, privilege, "root");
  await serving.sessions.require(principal, [{ privilege, path: allowed }], "an upload");
  return await uploads.begin(principal.name, parsed(BEGINNING, body), allowed === "root" ? "root.imports" : allowed);
}

function parsed<T>(schema: v.GenericSchema<unknown, T>, value: unknown): T {
  const result = v.safeParse(schema, value);
  if (result.success) return result.output;
  throw new RingtideError("REQUEST_INVALID", `invalid request: ${v.summarize(result.issues)}`);
}

/** Opens the file only when the response is sent. */
async function* bytesOf(path: string): AsyncGenerator<Uint8Array> {
  for await (const chunk of createReadStream(path)) yield chunk as Buffer;
}
