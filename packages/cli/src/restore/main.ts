import { runUntilStopped } from "../backup/program.ts";
import { restoreInto } from "./into.ts";
import { restoreOwnNode } from "./node.ts";

/* Entry point of restore.sh. */

const words = process.argv.slice(2);
const isPart = words.some((word) => /^(--into|-sg)(=|$)/.test(word));
await runUntilStopped((signal) => (isPart ? restoreInto(words, signal) : restoreOwnNode(words, signal)));
