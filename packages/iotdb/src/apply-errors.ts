/**
 * Translates the errors of `apply` to IoTDB's messages by matching their text. These texts are wire format: do not
 * reword them in `engine` or `cluster`, and add no prefix or suffix on their way here.
 *
 * They cannot use `details.rule`, because the outcome of an entry and the request table hold only a code and a message.
 * They also cross releases: during a rolling upgrade the leader that words one may be older or newer than this node,
 * and released nodes match the same texts.
 */
import type { ErrorCode, RingtideError } from "@ringtide/common";
import type { Replacement } from "./sentences.ts";

/** Ringtide's message, and IoTDB's with `$1` for the first captured group. */
type Pattern = readonly [ours: RegExp, theirs: string, codes?: Replacement["codes"]];

const PATTERNS: Partial<Record<ErrorCode, readonly Pattern[]>> = {
  SERIES_EXISTS: [[/^(.+) exists(?: as an alias)?$/, "Path [$1] already exist"]],
  ALIAS_EXISTS: [
    [/^(.+?) cannot have the alias (.+): its device has that name already$/s, "Alias [$2] for Path [$1] already exist"],
  ],
  PROPERTY_INVALID: [
    [/^(.+?) has no tag or attribute '(.*)'$/s, "TimeSeries [$1] does not have tag/attribute [$2]."],
    [/^(.+?) has a tag or attribute '(.*)' already$/s, "TimeSeries [$1] already has a tag/attribute named [$2]."],
    [/^(.+?) has the (tag|attribute) '(.*)' already$/s, "TimeSeries [$1] already has the $2 [$3]."],
  ],
  CONTINUOUS_QUERY_EXISTS: [[/^continuous query (.+) exists already$/s, "CQ $1 has already been created."]],
  CONTINUOUS_QUERY_NOT_FOUND: [[/^there is no continuous query (.+)$/s, "CQ $1 doesn't exist."]],
  TEMPLATE_NOT_FOUND: [[/^there is no template (.+)$/s, "Undefined template name: $1", [321, 512]]],
  TEMPLATE_IN_USE: [
    [
      /^template (.+) is set on .+: UNSET it first$/s,
      "Template [$1] has been set on MTree, cannot be dropped now.",
      [303, 507],
    ],
  ],
  TEMPLATE_NOT_SET: [[/^template (.+) is not set on (.+)$/s, "Template $1 is not set on path $2", [324, 513]]],
  TEMPLATE_CONFLICT: [
    [/^template (.+) exists$/s, "Duplicated template name: $1", [303, 507]],
    [/^template .+ is set on (.+): a device has only one$/s, "Template already exists on $1", [303, 507]],
    [/^template (.+) has (.+) already$/s, "Measurement $2 already exist in schemaengine template $1", [303, 527]],
    [
      /^(.+) would be added to template .+ twice$/s,
      "Duplicated measurement [$1] in device template alter request",
      [303, 527],
    ],
    [
      / would be in the new template .+ twice$/s,
      "Measurement under template is not allowed to have the same measurement name",
      [303, 701],
    ],
  ],
};

export function applyReplacement({ code, message }: RingtideError): Replacement | undefined {
  const found = PATTERNS[code]?.find(([ours]) => ours.test(message));
  if (found === undefined) return undefined;
  const [ours, theirs, codes] = found;
  return { message: message.replace(ours, theirs), codes };
}
