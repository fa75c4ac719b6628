/*
 * Makes statements on the catalog see the connection's settings and the gateway's version instead of PGlite's. A built-in
 * function cannot be redefined, so it is renamed, and another one takes its name.
 */
import type { SettingChange, SettingValues } from "../base/executor.ts";
import { quoteText } from "../base/tokens.ts";
import { DEFINITIONS, type Definition, VERSION_TEXT } from "../settings/definitions.ts";
import { parseAmount } from "../settings/formats.ts";
import { definitionOf, settingValue } from "../settings/values.ts";

/** The SQLSTATE of the notice by which `set_config` passes its arguments to the gateway. */
export const SETTING_CHANGED = "RT001";
/** These change the results of PGlite itself. */
const APPLIED = ["TimeZone", "DateStyle", "bytea_output", "quote_all_identifiers", "xmlbinary", "xmloption"];

/** The rows of `pg_settings`, by name in lower case. `shown` is the value with its unit. */
function rowsJson(definitions: Iterable<Definition>, values: SettingValues): string {
  const rows = Array.from(definitions, ({ name, context, type, initial, unit, min, max, choices, isHidden }) => {
    const shown = values[name] ?? initial;
    const plain = (text: string): string => (unit === "" ? text : String(parseAmount(text, unit)));
    const source = shown === initial ? "default" : "session";
    const row = { name, context, type, unit, min, max, choices, source, shown, hidden: isHidden };
    return [name.toLowerCase(), { ...row, setting: plain(shown), initial: plain(initial) }];
  });
  return quoteText(JSON.stringify(Object.fromEntries(rows)));
}

export const SETTINGS_SETUP: string = `
  UPDATE pg_proc SET proname = 'pglite_' || proname
    WHERE proname IN ('current_setting', 'set_config', 'pg_show_all_settings', 'version');
  CREATE FUNCTION pg_catalog.version() RETURNS text STABLE RETURN ${quoteText(VERSION_TEXT)};
  UPDATE information_schema.sql_implementation_info
    SET character_value = ${quoteText(settingValue({}, "server_version"))} WHERE implementation_info_name = 'DBMS VERSION';
  CREATE FUNCTION pg_catalog.ringtide_settings() RETURNS jsonb STABLE
    RETURN ${rowsJson(DEFINITIONS.values(), {})}::jsonb || pglite_current_setting('ringtide.settings')::jsonb;
  CREATE FUNCTION pg_catalog.current_setting(name text, missing_ok bool DEFAULT false) RETURNS text STABLE STRICT
    LANGUAGE plpgsql AS $$ DECLARE shown text := ringtide_settings() -> lower(name) ->> 'shown'; BEGIN
    IF shown IS NULL AND NOT missing_ok THEN
      RAISE undefined_object USING MESSAGE = format('unrecognized configuration parameter "%s"', name);
    END IF;
    RETURN shown;
  END $$;
  CREATE FUNCTION pg_catalog.set_config(name text, value text, is_local bool) RETURNS text LANGUAGE plpgsql AS $$ BEGIN
    RAISE NOTICE '%', json_build_array(name, value, is_local) USING ERRCODE = '${SETTING_CHANGED}';
    RETURN value;
  END $$;
  CREATE FUNCTION pg_catalog.pg_show_all_settings() RETURNS SETOF pg_settings STABLE BEGIN ATOMIC
    SELECT s.name, s.setting, nullif(s.unit, ''), p.category, p.short_desc, p.extra_desc, s.context, s.type, s.source,
      nullif(s.min, ''), nullif(s.max, ''), nullif(s.choices, '{}'), s.initial, s.initial, NULL, NULL::int, false
    FROM jsonb_each(ringtide_settings()) e CROSS JOIN jsonb_to_record(e.value) s(name text, setting text, unit text,
      context text, type text, source text, min text, max text, choices text[], initial text, hidden bool)
    LEFT JOIN pglite_pg_show_all_settings() p USING (name)
    WHERE NOT s.hidden ORDER BY e.key;
  END;
  SET allow_system_table_mods = on;
  CREATE OR REPLACE VIEW pg_catalog.pg_settings AS SELECT * FROM pg_show_all_settings();
  RESET allow_system_table_mods;`;

/** Applies the settings until the transaction ends. */
export function applySettings(values: SettingValues, searchPath: string): string {
  const calls = [
    ["ringtide.settings", rowsJson(Object.keys(values).map(definitionOf), values)],
    ["search_path", quoteText(searchPath)],
    ...APPLIED.map((name) => [name, quoteText(settingValue(values, name))]),
  ];
  return `SELECT ${calls.map(([name, value]) => `pglite_set_config('${name}', ${value}, true)`).join(", ")}`;
}

export function parseSettingChange(notice: string): SettingChange {
  const [name, value, isLocal] = JSON.parse(notice) as [string | null, string | null, boolean | null];
  return { kind: "setting", name: name ?? "", value: value ?? undefined, isLocal: isLocal ?? false };
}
