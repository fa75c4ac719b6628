import type { ConsoleLogin } from "@ringtide/proto";
import { expect, it } from "vitest";
import { stepsOf } from "../src/pages/programs.ts";
import { shellWord } from "../src/ui/commands.ts";

it.each([
  ["/etc/ringtide/receivers.json", "/etc/ringtide/receivers.json"],
  [String.raw`C:\Program Files (x86)\Ringtide\r.json`, String.raw`"C:\Program Files (x86)\Ringtide\r.json"`],
  ["Tom's site & more", `"Tom's site & more"`],
])("%s is quoted in the way that both sh and cmd.exe read", (text, word) => {
  expect(shellWord(text)).toBe(word);
});

it.each(["$(id)", "`id`", 'a"b', "a!b", "a\\", "a\\\\b", "a\nb"])("%j, which sh would change there, is not", (text) => {
  expect(shellWord(text)).toBe(`'${text}'`);
});

it.each(["curl", "MQTT", "psql"] as const)("the commands for %s use no syntax that cmd.exe lacks", (program) => {
  const address = { host: "db", port: 1 };
  const ports = { client: address, http: address, mqtt: address };
  const login = { hasPassword: true, node: 1, nodes: [{ node: 1, ports }], tlsPorts: [] } as unknown as ConsoleLogin;
  const commands = stepsOf(program, login)
    .map(([, text]) => text)
    .filter((text) => /\b(?:curl|mosquitto_pub|psql|tables) -/.test(text));
  expect(commands).not.toEqual([]);
  for (const command of commands) expect(command.replaceAll(/"[^"]*"/g, "")).not.toMatch(/['\n&]|^\w+=/);
});
