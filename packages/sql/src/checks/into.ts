import { PathPattern, type QueryRule, splitPath } from "@ringtide/common";
import type { IToken } from "chevrotain";
import type { Into, IntoDevice, Place, SelectIntoStatement, SelectStatement } from "../ast/ast.ts";
import { hasPlaceholder, levelsIn, nodesOfTarget, SAME } from "../ast/targets.ts";
import { placeOf } from "../grammar/operand.ts";
import { Fault, locate, quote, refuse } from "../grammar/tokens.ts";
import type { Syntax } from "../syntax.ts";
import { timeItemIn } from "../time/time-items.ts";
import { hasKeyedTargets, keyItemsOf, rowLagsOf, SET_FORM, setsToWrite } from "./into-sets.ts";
import { isAggregated } from "./items.ts";

/** `[ALIGNED] path[(name, …)]` as it was written. */
export interface WrittenTarget {
  readonly isAligned: boolean;
  readonly path: IToken;
  readonly measurements: readonly IToken[];
}

export interface WrittenInto {
  readonly place: Place;
  readonly targets: readonly WrittenTarget[];
}

const AGGREGATES = "aggregates without windows";

/** Builds a SELECT INTO statement. Throws for errors that do not depend on which series exist. */
export function buildSelectInto(select: SelectStatement, written: WrittenInto, syntax: Syntax): SelectIntoStatement {
  const { place, targets } = written;
  if (select.subquery === undefined && rowLagsOf(select).some((expression) => !isAggregated({ expression })))
    refuse(place, "with INTO, lag of a series counts its points: remove 'ignoreNull'");
  const isKeyed = hasKeyedTargets(select) && !refusesTagGroups(select, syntax);
  const hasLists = targets[0]?.measurements.length !== 0;
  const other = targets.find(({ measurements }) => measurements.length > 0 !== hasLists);
  if (other !== undefined)
    throw new Fault("SQL_SYNTAX", placeOf(other.path), "INTO takes series, or devices with (measurements), not both");
  if (isKeyed && !hasLists) refuse(place, SET_FORM);
  const into = hasLists ? intoDevices(select, written, syntax) : intoSeries(select, written, syntax);
  const clause = refusedClause(select, into, syntax);
  if (clause !== undefined) {
    const broken: QueryRule =
      clause === AGGREGATES ? { rule: "intoWithAggregates" } : { rule: "intoWithClause", clause };
    refuse(place, `this form of INTO cannot be combined with ${clause}${adviceFor(select, clause)}`, broken);
  }
  return { kind: "selectInto", select: isKeyed ? setsToWrite(select, into, place) : select, into };
}

/** Adds WITH TAGS to a statement. Each target must be a copy of one stored series. */
export function copyingTags(statement: SelectIntoStatement, place: Place): SelectIntoStatement {
  const { select } = statement;
  const isCopy = select.items.every(({ expression }) => expression.kind === "series");
  if (!isCopy || hasKeyedTargets(select))
    refuse(
      place,
      "WITH TAGS requires a copy of plain series, without expressions, a subquery or ALIGN BY TAGS: tag other targets with ALTER DEVICE",
    );
  return { ...statement, copiesTags: true };
}

/** IoTDB rejects INTO with GROUP BY TAGS. */
function refusesTagGroups({ groupByTags }: SelectStatement, { limitsInto }: Syntax): boolean {
  return limitsInto && groupByTags !== undefined;
}

function adviceFor({ groupByTags }: SelectStatement, clause: string): string {
  if (groupByTags === undefined || clause !== "GROUP BY TAGS") return "";
  const keys = groupByTags.map((key) => (/^\w+$/.test(key) ? key : quote(key))).join(", ");
  return `: end the query with ALIGN BY TAGS(${keys}) instead, and name one target, such as INTO root.hourly.cpu(idle)`;
}

/** Returns the clause that this form of INTO does not allow. Do not reword the keywords: they go into `details`. */
function refusedClause(select: SelectStatement, { form }: Into, syntax: Syntax): string | undefined {
  if (select.last) return "LAST";
  if (refusesTagGroups(select, syntax)) return "GROUP BY TAGS";
  if (select.disableAlign === true) return "DISABLE ALIGN";
  if (select.columnLimit !== undefined) return "SLIMIT";
  if ((select.columnOffset ?? 0) > 0) return "SOFFSET";
  if (form === "devices") return undefined;
  if (select.alignByDevice) return "ALIGN BY DEVICE";
  if (!syntax.limitsInto) return undefined;
  if (select.groupBy === undefined && select.items.some(isAggregated)) return AGGREGATES;
  return select.descending ? "ORDER BY TIME DESC" : undefined;
}

/** `INTO a, root.b.${2}.c`. A path without root is relative to the FROM path, or to the last GROUP BY level. */
function intoSeries(select: SelectStatement, { place, targets }: WrittenInto, { limitsInto }: Syntax): Into {
  const [from, second] = select.from;
  if (from === undefined || second !== undefined)
    refuse(second?.place ?? place, "INTO with a list of series takes one path after FROM", { rule: "intoFromPaths" });
  const late = targets.find(({ isAligned }, at) => isAligned && at > 0);
  if (late !== undefined)
    throw new Fault("SQL_SYNTAX", placeOf(late.path), "ALIGNED is allowed only before the first series of the list");
  const { length } = select.items;
  if (limitsInto && targets.length !== length)
    refuse(place, `INTO names ${targets.length} series for ${length} select items`, { rule: "intoSeriesCount" });
  const depth = select.groupByLevels?.at(-1) ?? new PathPattern(from.text).nodes.length - 1;
  const above = ["root", ...Array.from({ length: depth }, (_, at) => `\${${at + 1}}`)];
  const series = targets.map(({ path }) => {
    const nodes = nodesIn(path);
    if (nodes.includes(SAME)) refuse(placeOf(path), ":: is allowed only in targets with (measurements)");
    const level = nodes.flatMap(levelsIn).find((one) => one < 1 || one > depth);
    if (level !== undefined)
      refuse(placeOf(path), `\${${level}} is not one of the ${depth} levels of FROM or GROUP BY`, {
        rule: "placeholderBeyondFrom",
      });
    return nodes[0] === "root" ? nodes : [...above, ...nodes];
  });
  return { form: "series", isAligned: targets[0]?.isAligned === true, series };
}

/** `INTO root.b.d(s1, s2), ALIGNED root.c.::(::)`. */
function intoDevices(select: SelectStatement, { place, targets }: WrittenInto, { limitsInto }: Syntax): Into {
  const devices = targets.map(deviceOf);
  const inDevices = devices.some(({ device }) => device.some(hasPlaceholder));
  const withPlaceholders = devices.filter(({ measurements }) => measurements.some(hasPlaceholder));
  const inMeasurements = withPlaceholders.length > 0;
  const { alignByDevice, items } = select;
  const keys = keyItemsOf(select);
  const ofTime = timeItemIn(items.filter((item) => !keys.includes(item)));
  if (ofTime !== undefined && (inMeasurements || (inDevices && !alignByDevice && select.alignByTags === undefined)))
    refuse(
      place,
      `${ofTime.function} has no series to fill these placeholders: use ALIGN BY DEVICE, and name the measurements, as in root.b.::(h, s1)`,
    );
  const isComputed = items.some(({ expression }) => expression.kind !== "series");
  if (limitsInto && isComputed && (inMeasurements || (inDevices && !alignByDevice)))
    refuse(place, "these placeholders require plain series in SELECT, not expressions", {
      rule: "placeholderWithExpression",
    });
  const single = alignByDevice ? withPlaceholders : inMeasurements ? devices : [];
  if (single.some(({ measurements }) => measurements.length > 1))
    refuse(place, "INTO is ambiguous: with a placeholder for measurements, a list must have exactly one entry", {
      rule: "intoAmbiguous",
    });
  if (inDevices && (inMeasurements || alignByDevice) && devices.length > 1)
    refuse(place, "INTO is ambiguous: a target with these placeholders must be the only target", {
      rule: "intoAmbiguous",
    });
  return { form: "devices", devices };
}

function deviceOf({ isAligned, path, measurements }: WrittenTarget): IntoDevice {
  const nodes = nodesIn(path);
  if (nodes.slice(0, -1).includes(SAME))
    refuse(placeOf(path), ":: is allowed only at the end of a device path", { rule: "placeholderPosition" });
  return {
    isAligned,
    device: nodes[0] === "root" || nodes[0] === SAME ? nodes : ["root", ...nodes],
    measurements: measurements.map((token) => {
      if (nodesIn(token).length > 1)
        refuse(placeOf(token), `${quote(token.image)} is not a measurement: expected a single name`);
      return token.image;
    }),
  };
}

/** Splits a target into nodes, and checks that they are valid names once their placeholders are filled. */
function nodesIn(token: IToken): readonly string[] {
  const place = placeOf(token);
  const text = token.image.replace(/^root(?=\.|$)/i, "root");
  const odd = /\$\{(?!\d{1,4}\})[^}.]*\}/.exec(text);
  if (odd !== null)
    refuse(place, `${quote(odd[0])} is not a valid placeholder: use a level number, such as \${1}`, {
      rule: "placeholderSyntax",
    });
  const filled = text.replaceAll(/\$\{\d+\}/g, "x");
  locate(place, () => splitPath(filled.startsWith("root.") ? filled : `root.${filled}`));
  return nodesOfTarget(text);
}

/** Returns the query of EXPLAIN or TRACING, which must not have INTO. */
export function withoutInto(statement: SelectStatement | SelectIntoStatement, word: IToken): SelectStatement {
  if (statement.kind === "select") return statement;
  return refuse(placeOf(word), `${word.image.toUpperCase()} takes a query without INTO`);
}
