import { trimSql } from "@ringtide/common";

/** A parsed backslash command. */
export type Command =
  | { readonly kind: "help" | "leave" }
  | { readonly kind: "run"; readonly sql: string }
  /** Show the series at and below a path. */
  | { readonly kind: "describe"; readonly path: string }
  /** Without `sql`, plots the last query. */
  | { readonly kind: "plot"; readonly sql: string | undefined }
  /** `rest` holds the import flags, or the query to export. */
  | { readonly kind: "import" | "export"; readonly file: string; readonly rest: string }
  /** Without `isOn`, toggles the pager. */
  | { readonly kind: "pager"; readonly isOn: boolean | undefined }
  | { readonly kind: "unknown"; readonly message: string };

/** Maps each command to the SQL prefix that its arguments continue, for tab completion. */
export const COMMANDS: ReadonlyMap<string, string> = new Map([
  ["\\?", ""],
  ["\\d", "SHOW TIMESERIES "],
  ["\\dd", "SHOW DEVICES "],
  ["\\export", ""],
  ["\\import", ""],
  ["\\l", "SHOW DATABASES "],
  ["\\pager", ""],
  ["\\plot", ""],
  ["\\q", ""],
]);

export const HELP = `End each statement with a semicolon. Tab completes keywords and paths. Ctrl-C cancels a statement or the input.
  SELECT LAST * FROM root.x;          show the latest values below a path
  SELECT * FROM root.x LIMIT 10;      show the first rows
SQL reference: docs/sql.md

Commands (on one line, without a semicolon):
  \\l [PATH]         list databases (storage groups)
  \\dd [PATH]        list devices
  \\d [PATH]         list the series below a path; without a path, list devices
  \\plot [SELECT ...]
                    plot a query; by default, the last one
  \\import FILE [INTO DEVICE] [FLAGS]
                    import a CSV file; see docs/csv.md
  \\export FILE [--for-spreadsheets] SELECT ...
                    write the result to a CSV file
  \\pager [on|off]   turn the pager for long results on or off
  \\?                show this help (also: help)
  \\q                quit (also: exit, quit, Ctrl-D)
`;

/** Parses a line that begins with a backslash. */
export function commandOf(line: string): Command {
  const text = trimSql(line).replace(/;$/, "");
  const name = /^\S+/.exec(text)?.[0] ?? "";
  const rest = trimSql(text.slice(name.length));
  switch (name) {
    case "\\?":
      return { kind: "help" };
    case "\\q":
      return { kind: "leave" };
    case "\\l":
      return { kind: "run", sql: trimSql(`SHOW DATABASES ${rest}`) };
    case "\\dd":
      return { kind: "run", sql: trimSql(`SHOW DEVICES ${rest}`) };
    case "\\d":
      return rest === "" ? { kind: "run", sql: "SHOW DEVICES" } : { kind: "describe", path: rest };
    case "\\plot":
      return { kind: "plot", sql: rest === "" ? undefined : rest };
    case "\\import":
      return fileCommand("import", rest);
    case "\\export":
      return fileCommand("export", rest);
    case "\\pager":
      if (rest === "") return { kind: "pager", isOn: undefined };
      if (rest === "on" || rest === "off") return { kind: "pager", isOn: rest === "on" };
      return { kind: "unknown", message: `\\pager expects on or off, not '${rest}'` };
    default:
      return { kind: "unknown", message: `unknown command ${name}; type \\? for help` };
  }
}

/** A file name with spaces must be quoted. */
function fileCommand(kind: "import" | "export", text: string): Command {
  const [, single, double, bare, rest = ""] = /^(?:'([^']+)'|"([^"]+)"|(\S+))\s*(.*)$/s.exec(text) ?? [];
  const file = single ?? double ?? bare;
  const isWhole = kind === "import" || (rest !== "" && !/^select$/i.test(bare ?? ""));
  if (file !== undefined && isWhole) return { kind, file, rest };
  return { kind: "unknown", message: `usage: \\${kind} FILE ${kind === "import" ? "[INTO DEVICE]" : "SELECT ..."}` };
}
