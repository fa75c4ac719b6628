/* The time zone and the theme, which the browser remembers. */

import type { JSX } from "preact";
import { useEffect, useLayoutEffect, useState } from "preact/hooks";
import { readStored, writeStored } from "../ui/storage.ts";

const DARK = matchMedia("(prefers-color-scheme: dark)");
const LOCAL_ZONE = Intl.DateTimeFormat().resolvedOptions().timeZone || "UTC";

/** A longer name, such as America/Argentina/Rio_Gallegos, would be cut off, so the menu shows only its city. */
const MAX_ZONE_LENGTH = 20;
const ZONES = [...new Set([LOCAL_ZONE, "UTC"])].map(
  (zone) => [zone, zone.length > MAX_ZONE_LENGTH ? zone.replace(/.*\//, "") : zone] as const,
);
const THEMES = [
  ["system", "System"],
  ["light", "Light"],
  ["dark", "Dark"],
] as const;

interface Setting<Value extends string> {
  readonly options: readonly (readonly [Value, string])[];
  readonly value: Value;
  readonly set: (value: Value) => void;
}

function useSetting<Value extends string>(
  key: string,
  options: Setting<Value>["options"],
  initial: Value,
): Setting<Value> {
  const isValid = (stored: unknown): stored is Value => options.some(([option]) => option === stored);
  const [value, setValue] = useState(() => readStored(key, isValid) ?? initial);
  const set = (chosen: Value): void => {
    setValue(chosen);
    writeStored(key, chosen);
  };
  return { options, value, set };
}

export interface Settings {
  readonly zone: Setting<string>;
  readonly chosenTheme: Setting<(typeof THEMES)[number][0]>;
  readonly theme: "light" | "dark";
}

export function useSettings(): Settings {
  const zone = useSetting("zone", ZONES, LOCAL_ZONE);
  const chosenTheme = useSetting("theme", THEMES, "system");
  // Reading `matches` in a later render can make Chromium skip the change event.
  const [isSystemDark, setSystemDark] = useState(() => DARK.matches);
  useEffect(() => DARK.addEventListener("change", () => setSystemDark(DARK.matches)), []);
  const theme = chosenTheme.value !== "system" ? chosenTheme.value : isSystemDark ? "dark" : "light";
  useLayoutEffect(() => document.documentElement.setAttribute("data-theme", theme), [theme]);
  return { zone, chosenTheme, theme };
}

export function SettingField<Value extends string>({
  label,
  of,
}: {
  readonly label: string;
  readonly of: Setting<Value>;
}): JSX.Element {
  return (
    <label>
      {label}
      <select value={of.value} onChange={({ currentTarget }) => of.set(currentTarget.value as Value)}>
        {of.options.map(([value, text]) => (
          <option key={value} value={value}>
            {text}
          </option>
        ))}
      </select>
    </label>
  );
}
