import { mkdirSync, readFileSync, rmSync } from "node:fs";
import { dirname } from "node:path";
import { loadConfig, parseFlags } from "@ringtide/common";
import { expect, it, onTestFinished } from "vitest";
import { SERVICES } from "../../support/compose-file.ts";
import { PROJECT, runScript, temporaryDirectory } from "../../support/scripts.ts";

/* Checks that the Compose file is consistent with the product and with the image. Needs no container engine. */

const NODES = Object.entries(SERVICES).filter(([name]) => name.startsWith("node"));
const SECRET_FILE = SERVICES.secret.command.at(-1) ?? "";

it("every port is published on loopback only, because clients do not use TLS", () => {
  const published = Object.values(SERVICES).flatMap(({ ports = [] }) => ports);
  expect(new Set(published.map((port) => port.split(":")[0]))).toEqual(new Set(["127.0.0.1"]));
});

it("no service admits other containers without a password", () => {
  expect(Object.values(SERVICES).flatMap(({ command }) => command.filter((word) => /password/.test(word)))).toEqual([]);
});

it.each(NODES)("%s starts after the service `secret`, and reads its file", (_, node) => {
  const files = { clusterText: "", engineText: "", clusterFile: "", engineFile: "" };
  const { config, warnings } = loadConfig({ ...files, flags: parseFlags(node.command.slice(1)) });
  expect(warnings).toEqual([]);
  expect(config).toMatchObject({ internalSecretFile: SECRET_FILE, needsPassword: true });
  expect(node.volumes).toEqual(expect.arrayContaining([...SERVICES.secret.volumes]));
  expect(node.depends_on).toEqual({ secret: { condition: "service_completed_successfully" } });
});

it("the service `secret` writes to a volume that the image's user owns, and keeps the secret when it runs again", async () => {
  const folder = dirname(SECRET_FILE);
  expect(SERVICES.secret.volumes).toEqual([`secret:/ringtide/${folder}`]);
  expect(SERVICES.secret.restart).toBeUndefined();
  expect(/mkdir (.*)/.exec(readFileSync(`${PROJECT}/Dockerfile`, "utf8"))?.[1]?.split(" ")).toContain(folder);

  const cwd = temporaryDirectory();
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  mkdirSync(`${cwd}/${folder}`);
  const [command, ...args] = SERVICES.secret.command;
  const run = async (): Promise<string> => {
    // The output goes to the container's log.
    const { code, out, err } = await runScript(`${command}.sh`, args, { cwd });
    const secret = readFileSync(`${cwd}/${SECRET_FILE}`, "utf8");
    expect(code).toBe(0);
    expect(out + err).not.toContain(secret.trim());
    return secret;
  };
  const secret = await run();
  expect(secret).toMatch(/^\S{32,}\n$/);
  expect(await run()).toBe(secret);
});
