import { hasCode } from "@ringtide/common";
import { expect, it } from "vitest";
import { BACKUP_COMMAND, COPY_COMMAND, OPERATOR_COMMANDS, parseFields } from "../src/commands/index.ts";

function allOf(names: string, value: unknown): Record<string, unknown> {
  return Object.fromEntries(names.split(" ").map((name) => [name, value]));
}

/** A valid value for each field of any command. */
const VALID = {
  ...allOf("node slow forMs replicas bytesPerSecond id feed run epoch index beganMs sizeBytes everyMs task", 1),
  ...allOf("group directory date path from to file lossId name storageGroup topics topic payload destination", "a"),
  ...allOf("refusal token note centre damaged code text endpoint ownerKey", "a"),
  ...allOf("isPaused isTrial losesOthers acceptsLoss isAdvanced allowsDamaged isArchive isEmpty", true),
  ...allOf("supportsDeviceTags supportsArchives keepsExpiredRows", true),
  ...allOf("sites settings", ["a"]),
  ...allOf("finished end", { index: 1, name: 2 }),
  lost: [1],
  kind: "full",
  mode: "FULL",
  tool: {},
};
const PROBES = [undefined, null, true, 0, 1, 1.5, 1001, "", "a", [1], ["a"], {}];

/** Lists the fields of a command, each with the probes that it accepts and what they become. */
function formatOf(title: string, parse: (fields: unknown) => object, valid: object): string {
  const fields = Object.keys(parse(valid)).filter((field) => field !== "do");
  const lines = fields.map((field) => {
    const accepted = PROBES.flatMap((probe) => {
      try {
        const parsed = parse(JSON.parse(JSON.stringify({ ...valid, [field]: probe })));
        const [given, kept] = [probe, Reflect.get(parsed, field)].map((value) => JSON.stringify(value) ?? "absent");
        return given === kept ? given : `${given}=>${kept}`;
      } catch (error) {
        if (hasCode(error, "CONFIG_INVALID_VALUE")) return [];
        throw error;
      }
    });
    return `  ${field}: ${accepted.join(" ") || "none of the probes"}\n`;
  });
  return `${title}\n${lines.join("")}`;
}

it("keeps the names, privileges and accepted values that released programs rely on", async () => {
  const special: Record<string, object> = {
    planJob: { ...VALID, from: 1 },
    beginJob: { ...VALID, from: 1 },
    // The meta group validates its fields.
    saveDashboard: {},
  };
  const formats = Object.entries(OPERATOR_COMMANDS).map(([name, { privilege, parse }]) =>
    formatOf(`operator ${name} (${privilege})`, parse, special[name] ?? VALID),
  );
  for (const [kind, schema] of Object.entries({ backup: BACKUP_COMMAND, copy: COPY_COMMAND }))
    for (const { entries } of schema.options) {
      const valid = { ...VALID, do: entries.do.literal, group: 1 };
      formats.push(formatOf(`${kind} ${valid.do}`, (fields) => parseFields<object>(schema, fields), valid));
    }
  await expect(formats.join("")).toMatchFileSnapshot("commands.golden.txt");
});
