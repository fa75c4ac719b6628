/** Options that can precede the command and take a value. */
const WITH_VALUE = /^(-h|-p|-u|-c|--host|--port|--conf|--user|--password|--password-file|--tls-ca|--format)$/;

/**
 * Flags of the original nodetool that change their meaning after the command, or that yargs would split into letters.
 */
const PATH_FLAGS: Readonly<Record<string, string>> = {
  "-p": "--path",
  "-path": "--path",
  "-sg": "--storage-group",
  "-st": "--start-time",
  "-et": "--end-time",
  "--starttime": "--start-time",
  "--endtime": "--end-time",
};
const WITH_PATH = new Set(["host", "partition", "log", "verify", "repair"]);

/**
 * Translates command lines written for the original nodetool. In `-p 55560 host -p root.home`, the first -p is the port
 * and the second is the path.
 */
export function readOriginalForms(argv: readonly string[]): readonly string[] {
  let at = 0;
  while (at < argv.length && argv[at]?.startsWith("-")) at += WITH_VALUE.test(argv[at] ?? "") ? 2 : 1;
  if (!WITH_PATH.has(argv[at] ?? "")) return argv;
  return argv.map((argument, i) => {
    const [flag = "", ...value] = argument.split("=");
    const long = i > at && Object.hasOwn(PATH_FLAGS, flag) ? PATH_FLAGS[flag] : undefined;
    return long === undefined ? argument : [long, ...value].join("=");
  });
}
