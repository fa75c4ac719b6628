import type { ImportState } from "@ringtide/proto";
import type { JSX } from "preact";
import { Card } from "../ui/parts.tsx";
import { flagsOf, flagsText, flagValue, nameOf } from "./flags.ts";

/** The text of each field, by the name of its flag. */
export type Draft = Readonly<Record<string, string>>;

interface Field {
  readonly flag: string;
  readonly label: string;
  /** What applies while the field is empty. */
  readonly placeholder?: string;
  readonly options?: readonly (readonly [value: string, text: string])[];
}

/** The key of the field for all flags that have none of their own. */
const OTHERS = "";
const DETECTED = "Detected";

function fieldsOf({ defaults, choices, preview }: ImportState): readonly Field[] {
  const choice = (flag: "entry" | "sheet", label: string, placeholder: string): readonly Field[] => {
    const names = choices[flag] ?? [];
    return names.length < 2 ? [] : [{ flag, label, placeholder, options: names.map((name) => [name, name]) }];
  };
  const only = preview?.tables?.length === 1 ? preview.tables[0] : undefined;
  return [
    { flag: "into", label: "Device", placeholder: only?.into ?? defaults.into },
    { flag: "zone", label: "Time zone of the file", placeholder: preview?.zone ?? DETECTED },
    ...choice("entry", "File in the archive", "All"),
    ...choice("sheet", "Sheet", "All visible ones"),
    { flag: "header-line", label: "Header line", placeholder: String(preview?.headerLine ?? DETECTED) },
    { flag: "time-column", label: "Time columns" },
    {
      flag: "dates",
      label: "Dates",
      options: [
        ["dmy", "Day, month, year"],
        ["mdy", "Month, day, year"],
        ["ymd", "Year, month, day"],
        ["spreadsheet", "Spreadsheet day numbers"],
      ],
    },
    {
      flag: "decimal",
      label: "Decimal separator",
      options: [
        ["point", "Point"],
        ["comma", "Comma"],
      ],
    },
    { flag: "device-column", label: "Device columns", placeholder: "None" },
    { flag: "measurement-column", label: "Column of names", placeholder: "None" },
  ];
}

export function draftOf(state: ImportState, flags: readonly string[]): Draft {
  const names = fieldsOf(state).map(({ flag }) => flag);
  const others = flagsText(flags.filter((flag) => !names.includes(nameOf(flag))));
  return { ...Object.fromEntries(names.map((name) => [name, flagValue(flags, name)])), [OTHERS]: others };
}

export function flagsOfDraft(draft: Draft): readonly string[] {
  return Object.entries(draft).flatMap(([name, text]) => {
    if (name === OTHERS) return flagsOf(text);
    // The name of a sheet may end with a space.
    return text.trim() === "" ? [] : [`--${name}=${name === "sheet" ? text : text.trim()}`];
  });
}

interface CorrectionsProps {
  readonly state: ImportState;
  readonly draft: Draft;
  readonly isChanged: boolean;
  readonly onInput: (draft: Draft) => void;
  readonly onApply: (draft: Draft) => void;
}

export function Corrections({ state, draft, isChanged, onInput, onApply }: CorrectionsProps): JSX.Element {
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    onApply(draft);
  };
  const others: Field = {
    flag: OTHERS,
    label: "Other flags of import-csv",
    placeholder: "--null -9999 --skip-column 3",
  };
  return (
    <Card title="Corrections">
      <form class="import-form" onSubmit={onSubmit}>
        {[...fieldsOf(state), others].map(({ flag, label, placeholder = DETECTED, options }) => (
          <div key={flag}>
            <label for={`import-${flag}`}>{label}</label> {flag !== OTHERS && <code class="muted">--{flag}</code>}
            {options === undefined ? (
              <input
                id={`import-${flag}`}
                value={draft[flag] ?? ""}
                placeholder={placeholder}
                list={flag === "zone" ? "import-zones" : undefined}
                spellcheck={false}
                onInput={({ currentTarget }) => onInput({ ...draft, [flag]: currentTarget.value })}
              />
            ) : (
              <select
                id={`import-${flag}`}
                value={draft[flag] ?? ""}
                onChange={({ currentTarget }) => onApply({ ...draft, [flag]: currentTarget.value })}
              >
                {[["", placeholder], ...options].map(([value, text]) => (
                  <option key={value} value={value}>
                    {text}
                  </option>
                ))}
              </select>
            )}
          </div>
        ))}
        <datalist id="import-zones">
          {["UTC", ...Intl.supportedValuesOf("timeZone")].map((zone) => (
            <option key={zone} value={zone} />
          ))}
        </datalist>
        <button type="submit" class={isChanged ? "button primary" : "button"}>
          Update preview
        </button>
      </form>
    </Card>
  );
}
