import { mutationNamed } from "./catalogue.ts";
import { registerMutation } from "./register.ts";

/*
 * Injects a bug before the program is loaded. An environment variable names the bug:
 *   MUTATION=vote-not-persisted node --import ./packages/testkit/src/mutations/load-hook.ts PROGRAM
 */

const name = process.env["MUTATION"];
if (name === undefined || name === "") throw new Error("load-hook.ts: set MUTATION to the name of a mutation");
registerMutation(mutationNamed(name));
// The bug is injected into a source file, which a bundle does not load.
process.env["RINGTIDE_RUN_SOURCES"] = "1";
