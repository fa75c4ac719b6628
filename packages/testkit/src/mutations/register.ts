import { registerHooks } from "node:module";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { isMainThread } from "node:worker_threads";
import { type Mutation, mutate } from "./mutation.ts";

const REPOSITORY = fileURLToPath(new URL("../../../../", import.meta.url));
/** Exit code of a process that never loaded the mutated file. It means neither "caught" nor "not caught". */
const NOT_APPLIED = 3;

/** Mutations whose file has not been loaded yet. */
const waiting = new Set<Mutation>();

/** Exits if a mutation was not applied. Call this from a long-running process once it has loaded all of its code. */
export function exitUnlessApplied(): void {
  if (waiting.size > 0) process.exit();
}

/**
 * Makes this process load the mutation's file with the bug in it. Call this before anything imports the file: code that
 * is already loaded stays unchanged, and the process then exits with an error. The file's path is relative to `root`.
 */
export function registerMutation(mutation: Mutation, root = REPOSITORY): void {
  const target = pathToFileURL(join(root, mutation.file)).href;
  waiting.add(mutation);
  registerHooks({
    load(url, context, nextLoad) {
      const loaded = nextLoad(url, context);
      if (url !== target) return loaded;
      const { source } = loaded;
      if (source === undefined || source === null)
        throw new Error(`mutation ${mutation.name}: ${url} has no source text`);
      const text = typeof source === "string" ? source : new TextDecoder().decode(source);
      const mutated = mutate(mutation, text);
      waiting.delete(mutation);
      return { ...loaded, source: mutated };
    },
  });
  // Each worker thread runs the hook too but loads only part of the program, so only the main thread reports.
  if (isMainThread) process.on("exit", () => complain(mutation));
}

function complain(mutation: Mutation): void {
  if (!waiting.has(mutation)) return;
  const { name, file } = mutation;
  process.stderr.write(`mutation ${name} was not applied: ${file} was never loaded after it was registered\n`);
  process.exitCode = NOT_APPLIED;
}
