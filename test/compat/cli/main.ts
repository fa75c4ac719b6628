import { execFile } from "node:child_process";
import { promisify } from "node:util";

/** Checks IoTDB's shell. Arguments: the command that starts it, HOST, PORT, STORAGE-GROUP. */
const [host = "", port = "", group = ""] = process.argv.slice(-3);
const [java = "", ...args] = process.argv.slice(2, -3);
const run = promisify(execFile);

interface Answer {
  readonly out: string;
  readonly code: number;
}

/** Statements, with the expected table cells or error. */
const CASES: readonly (readonly [name: string, sql: string, answer: string | RegExp])[] = [
  ["create a database", `CREATE DATABASE ${group}`, "Msg: The statement is executed successfully."],
  [
    "insert",
    `INSERT INTO ${group}.d(time, x, t) VALUES (1000, 0.5, 'one')`,
    "Msg: The statement is executed successfully.",
  ],
  [
    "select",
    `SELECT x, t FROM ${group}.d`,
    `Time ${group}.d.x ${group}.d.t\n1970-01-01T00:00:01.000Z 0.5 one\nTotal line number = 1`,
  ],
  ["count", `SELECT count(x) FROM ${group}.d`, `count(${group}.d.x)\n1\nTotal line number = 1`],
  ["select nothing", `SELECT x FROM ${group}.d WHERE time > 1000`, `Time ${group}.d.x\nEmpty set.`],
  [
    "trace a query",
    `TRACING SELECT x FROM ${group}.d`,
    /Tracing Activities:.*\nparsed \d+\n.*merge by time: 1 rows \d+\n.*series paths: 1\n.*answered \d+/s,
  ],
  ["bad SQL", "SELECT FROM WHERE", "line 1:"],
  ["delete the database", `DELETE DATABASE ${group}`, "Msg: The statement is executed successfully."],
];

async function ask(sql: string): Promise<Answer> {
  const { COMPAT_USER: user = "root", COMPAT_PASSWORD: password = "root" } = process.env;
  const flags = ["-h", host, "-p", port, "-u", user, "-pw", password, "-e", sql];
  const options = { env: { ...process.env, TZ: "UTC" } };
  return run(java, [...args, ...flags], options).then(
    ({ stdout }) => ({ out: stdout, code: 0 }),
    (error: { stdout: string; code: number }) => ({ out: error.stdout, code: error.code }),
  );
}

/** Strips the table borders and the timing line. */
function cellsOf(out: string): string {
  const lines = out.split("\n").filter((line) => line !== "" && !/^([+-]+|It costs .*)$/.test(line));
  return lines.map((line) => line.replaceAll("|", " ").replace(/ +/g, " ").trim()).join("\n");
}

for (const [name, sql, answer] of CASES) {
  const { out, code } = await ask(sql);
  const got = cellsOf(out);
  const isAnswered = answer instanceof RegExp ? answer.test(got) : got === answer;
  const isRight = answer === "line 1:" ? got.includes(answer) && code !== 0 : isAnswered && code === 0;
  console.log(isRight ? `ok ${name}` : `FAILED ${name}: expected ${answer} got ${got}`.replaceAll("\n", " / "));
  if (!isRight) process.exitCode = 1;
}
console.log("end");
