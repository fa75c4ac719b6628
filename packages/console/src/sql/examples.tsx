import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { querySql, type Row } from "../api/sql.ts";
import { Empty } from "../ui/parts.tsx";

type Example = readonly [title: string, sql: string];

const LIST: Example = ["List the series", "SHOW TIMESERIES LIMIT 100"];
const FIRST_STEPS: readonly Example[] = [
  ["Write a point", "INSERT INTO root.home.kitchen(time, temperature) VALUES (now(), 21.5)"],
  ["Read it", "SELECT temperature FROM root.home.kitchen"],
  LIST,
];

/** `series` are rows of SHOW TIMESERIES. */
function examplesFor(series: readonly Row[]): readonly Example[] {
  const numeric = series.find((row) => /^(INT|FLOAT|DOUBLE)/.test(String(row[3])));
  const path = (numeric ?? series[0])?.[0];
  if (typeof path !== "string") return FIRST_STEPS;
  const [, device, name] = /^(.*?)\.([^."]+|(?:"[^"]*")+)$/.exec(path) ?? [];
  const windows = `SELECT ${numeric ? "avg" : "count"}(${name}) FROM ${device} GROUP BY ([now() - 1d, now()), 10m)`;
  return [
    ["The latest values of a device", `SELECT LAST * FROM ${device}`],
    ["Its newest rows", `SELECT * FROM ${device} ORDER BY TIME DESC LIMIT 100`],
    ["The last day in steps of 10 minutes", windows],
    LIST,
  ];
}

/** Offers statements about series that exist and that the user may read. */
export function Examples({ onPick }: { readonly onPick: (sql: string) => void }): JSX.Element {
  const [examples, setExamples] = useState<readonly Example[]>([]);
  useEffect(() => {
    const abort = new AbortController();
    querySql("SHOW TIMESERIES LIMIT 50", { signal: abort.signal, parameters: { consistency: "weak" } }).then(
      ({ rows }) => setExamples(examplesFor(rows)),
      // Running this example shows the reason.
      () => setExamples([LIST]),
    );
    return () => abort.abort();
  }, []);
  return (
    <Empty icon="sql" title="Type a statement, or start from an example">
      <div class="sql-picks">
        {examples.map(([title, sql]) => (
          <button key={title} type="button" onClick={() => onPick(`-- ${title}\n${sql};`)}>
            <small>{title}</small> <code>{sql}</code>
          </button>
        ))}
      </div>
    </Empty>
  );
}
