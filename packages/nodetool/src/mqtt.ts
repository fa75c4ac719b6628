import { readFile } from "node:fs/promises";
import { type MqttPreview, type MqttRule, type MqttRuleChange, operate } from "@ringtide/client";
import { counted, printable, RingtideError } from "@ringtide/common";
import { shellQuoted } from "@ringtide/common/node";
import type { Arguments, Command } from "./command.ts";
import { wrapped } from "./text.ts";

const SETTINGS_HELP = `Settings follow as separate words. Write a nested key with dots: params.ts
  time=KEY         the key with the time; time=arrival uses none
  unit=s           the unit of a numeric time: s, ms, us or ns
  zone=ZONE        the zone of a local time, such as Europe/Berlin
  rows=KEY         the key with an array of rows
  name=KEY,KEY     keys whose values become names in the path
  tags=KEY,KEY     keys that become tags
  value=KEY        the key with the value, or with an object of values
  skip=KEY,KEY     keys that are not stored
  numbers          store numbers in quotes as numbers
  availability     also store NAME_available, which is false for null or unavailable
  overwrite        a value replaces an earlier one with the same time
  events           values with the same time are all stored, a tick apart
  format=FORMAT    json, line, pairs, csv, senml, value or text
  columns=KEY,KEY  the keys for the columns of csv
  ignore           store nothing from these topics

Examples:
  mqtt-test meter/7 '{"ts":1767225600,"kwh":5}' time=ts
  mqtt-rule 'meter/#' time=ts`;

export const mqttRule: Command = {
  usage: "mqtt-rule [topics]",
  describe: "list, add or delete rules for reading MQTT payloads",
  details: SETTINGS_HELP,
  options: { delete: { type: "boolean", describe: "delete the rule for these topics" } },
  run: async ({ address, access, args }) => {
    const topics = args["topics"] as string | undefined;
    const settings = remainingWords(args);
    if (args["delete"] === true) {
      if (topics === undefined || settings.length > 0)
        throw new RingtideError("CONFIG_INVALID_VALUE", "to delete a rule, write: mqtt-rule 'meter/#' --delete");
      const change = await operate(address, { do: "deleteMqttRule", topics }, access);
      return { json: change, text: changeText(change) };
    }
    if (topics !== undefined) {
      const change = await operate(address, { do: "setMqttRule", topics, settings }, access);
      return { json: change, text: changeText(change) };
    }
    const report = await operate(address, { do: "mqttRules" }, access);
    return { json: report, text: report.rules.map(ruleText).join("\n") || "there are no rules: see mqtt-rule --help" };
  },
};

export const mqttTest: Command = {
  usage: "mqtt-test <topic> [payload]",
  describe: "show what an MQTT message would store, without writing it",
  details: SETTINGS_HELP,
  options: { file: { type: "string", describe: "read the payload from this file" } },
  run: async ({ address, access, args }) => {
    const { file, payload: first } = args;
    const settings = [...(typeof first === "string" ? [first] : []), ...remainingWords(args)];
    const payload = typeof file === "string" ? await readText(file) : settings.shift();
    if (payload === undefined)
      throw new RingtideError("CONFIG_INVALID_VALUE", `add the payload in single quotes, such as '{"v":1}', or --file`);
    const topic = String(args["topic"]);
    const preview = await operate(address, { do: "testMqtt", topic, payload, settings }, access);
    return { json: preview, text: previewText(preview), isBad: preview.refused.length > 0 };
  },
};

/** The arguments that follow the declared ones. The first element of `_` is the name of the command. */
function remainingWords(args: Arguments): readonly string[] {
  return (args["_"] as readonly unknown[]).slice(1).map(String);
}

async function readText(file: string): Promise<string> {
  try {
    return new TextDecoder("utf-8", { fatal: true }).decode(await readFile(file));
  } catch (cause) {
    throw new RingtideError("CONFIG_INVALID_VALUE", `cannot read ${file}: ${(cause as Error).message}`, { cause });
  }
}

function ruleText({ topics, settings }: MqttRule): string {
  return printable([topics, ...settings].map(shellQuoted).join(" "));
}

function changeText({ before, after }: MqttRuleChange): string {
  const deleted = before === undefined ? [] : [`deleted: ${ruleText(before)}`];
  const added = after === undefined ? [] : [`added: ${ruleText(after)}`];
  return [...deleted, ...added].join("\n");
}

function previewText({ rule, points, refused, adjusted, suggestedRule }: MqttPreview): string {
  const lines = [`rule: ${rule === undefined ? "none" : ruleText(rule)}`];
  const byTime = Map.groupBy(points, ({ time, isArrivalTime }) => (isArrivalTime ? `${time} (arrival time)` : time));
  for (const [time, ofTime] of byTime) {
    lines.push(`at ${time}:`);
    for (const { path, value, type, isNewSeries } of ofTime)
      lines.push(printable(`  ${path} = ${value} (${type}${isNewSeries ? ", new series" : ""})`));
  }
  for (const { count, reason, example } of refused) lines.push(wrapped(`${count} refused (${reason}): ${example}`, ""));
  for (const { count, reason, example } of adjusted)
    lines.push(wrapped(`${count} adjusted (${reason}): ${example}`, ""));
  if (suggestedRule !== undefined) lines.push(`suggested: mqtt-rule ${ruleText(suggestedRule)}`);
  lines.push(`${counted(points.length, "point")} would be stored; nothing was written`);
  return lines.join("\n");
}
