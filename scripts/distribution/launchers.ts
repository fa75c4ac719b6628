/** The files in bin and sbin of an archive. They find Node.js, set its environment, and start scripts/launcher.ts. */
import { cpSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import TABLE from "../programs.json" with { type: "json" };
import { ROOT } from "./bundling.ts";

const COMMANDS = Object.values(TABLE).flatMap(({ commands }) =>
  Object.entries<{ script: string }>(commands).map(([command, { script }]) => ({ command, script })),
);

/** The scripts of a checkout are not copied, because its quickstart.sh runs npm. */
function shellScript(command: string): string {
  return `#!/bin/sh
# The same as \`ringtide ${command}\`; see --help.
set -eu
. "$(dirname "$(readlink -f "$0")")/lib.sh"
run_command ${command} "$@"
`;
}

/**
 * The equivalent of sbin/lib.sh, for one command or, without one, for `ringtide` itself. Each file is complete, because
 * CALL would expand the percent signs in the arguments a second time. No path is inside parentheses, which a directory
 * such as "Program Files (x86)" would close. Delayed expansion would remove exclamation marks.
 */
function batchFile(command?: string): string {
  const ifStartsNodes = `for %%c in (start add local quickstart) do if "%%c"=="${command ?? "%~1"}"`;
  const words = command === undefined ? "%*" : `${command} %*`;
  return String.raw`@echo off
rem Runs "ringtide ${command ?? "COMMAND"}"; see --help.
setlocal EnableExtensions DisableDelayedExpansion
set "RINGTIDE_NODE=%~dp0..\node_modules\.bin\node.exe"
if not exist "%RINGTIDE_NODE%" goto incomplete
if not defined UV_THREADPOOL_SIZE set "UV_THREADPOOL_SIZE=16"
if not defined NODE_COMPILE_CACHE if defined LOCALAPPDATA set "NODE_COMPILE_CACHE=%LOCALAPPDATA%\ringtide"
set "RINGTIDE_V8_FLAGS="
${ifStartsNodes} set "RINGTIDE_V8_FLAGS=--max-semi-space-size=16 --no-memory-reducer --no-async-context-frame --no-force-async-hooks-checks"
"%RINGTIDE_NODE%" --disable-warning=ExperimentalWarning %RINGTIDE_V8_FLAGS% "%~dp0..\dist\programs\ringtide.js" ${words}
exit /b %ERRORLEVEL%

:incomplete
echo "%RINGTIDE_NODE%" is missing. Extract the whole archive, and run this file from there. 1>&2
exit /b 1
`.replaceAll("\n", "\r\n");
}

/** Replaces bin and sbin of an unpacked package with those for a platform. */
export function writeLaunchers(root: string, platform: "linux" | "windows"): void {
  for (const directory of ["bin", "sbin"]) {
    rmSync(join(root, directory), { recursive: true, force: true });
    mkdirSync(join(root, directory), { recursive: true });
  }
  if (platform === "windows") {
    writeFileSync(join(root, "bin/ringtide.cmd"), batchFile());
    for (const { command, script } of COMMANDS)
      writeFileSync(join(root, "sbin", script.replace(/\.sh$/, ".bat")), batchFile(command));
  } else {
    for (const path of ["bin", "sbin/lib.sh"]) cpSync(join(ROOT, path), join(root, path), { recursive: true });
    for (const { command, script } of COMMANDS)
      writeFileSync(join(root, "sbin", script), shellScript(command), { mode: 0o755 });
  }
}
