/* Runs the calls about an upload on the node that holds its file. A load balancer may send each call to another node. */

import { open } from "node:fs/promises";
import { type NodeId, RingtideError } from "@ringtide/common";
import type { ImportState } from "@ringtide/proto";
import type { Principal, ServingNode } from "@ringtide/session";
import type { Uploads } from "./uploads.ts";

const CALL = "upload";
const FIND_MS = 2000;
/** Stopping waits for a batch or a stalled upload. The browser gives up after 20 s. */
const CHANGE_MS = 17_000;
const PART_BYTES = 256 * 1024;

export type UploadAction =
  | { readonly kind: "state" | "run" | "stop" | "remove" }
  | { readonly kind: "preview"; readonly flags: readonly string[] }
  | { readonly kind: "rejected"; readonly offset: number; readonly table?: number };

interface UploadRequest {
  readonly principal: Principal;
  readonly id: string;
  readonly action: UploadAction;
}

interface UploadResult {
  readonly state: ImportState;
  /** For `rejected`: the next bytes of that file, in Base64. Empty at its end. */
  readonly part?: string;
}

type Cluster = ServingNode["cluster"];

/** An upload on this node or another one. */
export interface HeldUpload {
  readonly isLocal: boolean;
  readonly state: ImportState;
  /** Returns undefined if the upload was removed meanwhile. */
  act(action: UploadAction): Promise<UploadResult | undefined>;
}

/** Lets the other nodes reach the uploads of this one. */
export function serveUploads(uploads: Uploads, cluster: Cluster): void {
  cluster.consoleCalls.handle(CALL, (request: UploadRequest) => actHere(uploads, request));
}

/** Returns undefined if no node that responds has such an upload of the user. */
export async function findUpload(
  uploads: Uploads,
  { consoleCalls }: Cluster,
  principal: Principal,
  id: string,
): Promise<HeldUpload | undefined> {
  const own = uploads.find(principal.name, id);
  if (own !== undefined)
    return { isLocal: true, state: own.state, act: (action) => actHere(uploads, { principal, id, action }) };
  const ask = (node: NodeId, action: UploadAction, timeoutMs: number): Promise<UploadResult | undefined> =>
    consoleCalls.ask(node, CALL, { principal, id, action } satisfies UploadRequest, timeoutMs);
  const answers = consoleCalls.peers.map(async (node): Promise<HeldUpload> => {
    const { state } = (await ask(node, { kind: "state" }, FIND_MS)) ?? missingUpload();
    return { isLocal: false, state, act: (action) => ask(node, action, CHANGE_MS) };
  });
  // The page keeps asking, so it recovers if the node was only slow.
  return Promise.any(answers).catch(() => undefined);
}

export function missingUpload(): never {
  throw new RingtideError("REQUEST_INVALID", "the node no longer has this file: choose it again");
}

export async function* rejectedRows(upload: HeldUpload, table: number): AsyncGenerator<Uint8Array> {
  for (let offset = 0; ; ) {
    const { part = "" } = (await upload.act({ kind: "rejected", offset, table })) ?? missingUpload();
    const bytes = Buffer.from(part, "base64");
    if (bytes.length === 0) return;
    offset += bytes.length;
    yield bytes;
  }
}

async function actHere(uploads: Uploads, { principal, id, action }: UploadRequest): Promise<UploadResult | undefined> {
  const upload = uploads.find(principal.name, id);
  if (upload === undefined) return undefined;
  switch (action.kind) {
    case "state":
      break;
    case "preview":
      if (upload.state.step === "preview") await upload.stop();
      upload.preview(principal, action.flags);
      break;
    case "run":
      upload.import(principal);
      break;
    case "stop":
      await upload.stop();
      break;
    case "remove":
      await uploads.remove(upload);
      break;
    case "rejected":
      return { state: upload.state, part: await readPart(upload.rejectsPathOf(action.table ?? 0), action.offset) };
  }
  return { state: upload.state };
}

async function readPart(path: string, position: number): Promise<string> {
  const file = await open(path);
  try {
    const { buffer, bytesRead } = await file.read({ buffer: Buffer.alloc(PART_BYTES), position });
    return buffer.toString("base64", 0, bytesRead);
  } finally {
    await file.close();
  }
}
