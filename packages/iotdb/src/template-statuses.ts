import type { RingtideError } from "@ringtide/common";
import type { Status } from "./generated/messages.ts";

/** Our message, IoTDB's with `$1` for what ours has, and its status codes before and from release 1.0. */
const ANSWERS: readonly (readonly [ours: RegExp, theirs: string, earlier: number, later: number])[] = [
  [/^there is no template (.+)$/s, "Undefined template name: $1", 321, 512],
  [/^template (.+) exists$/s, "Duplicated template name: $1", 303, 507],
  [
    /^template (.+) is set on .+: UNSET it first$/s,
    "Template [$1] has been set on MTree, cannot be dropped now.",
    303,
    507,
  ],
  [/^template .+ is set on (.+): a device has only one$/s, "Template already exists on $1", 303, 507],
  [/^template (.+) is not set on (.+)$/s, "Template $1 is not set on path $2", 324, 513],
  [/^no template is set on (.+) or above it$/s, "Path [$1] has not been set any template.", 303, 507],
  [/^(.+) uses template .+$/s, "Template is in use on $1", 326, 515],
  [
    /^template (.+) is set neither on, above nor below (.+)$/s,
    "Device Template $1 is not set on any prefix path of $2",
    324,
    513,
  ],
  [
    /^no device of .+ uses the template$/s,
    "Target Device Template is not activated on any path matched by given path pattern",
    303,
    524,
  ],
  [/^template (.+) has (.+) already$/s, "Measurement $2 already exist in schemaengine template $1", 303, 527],
  [
    /^(.+) would be added to template .+ twice$/s,
    "Duplicated measurement [$1] in device template alter request",
    303,
    527,
  ],
  [
    / would be in the new template .+ twice$/s,
    "Measurement under template is not allowed to have the same measurement name",
    303,
    701,
  ],
  [
    /^template (.+) cannot be set on (.+): .+ is in the way$/s,
    "Cannot set device template [$1] to path [$2] since there's timeseries under path [$2].",
    327,
    516,
  ],
  [
    /^(.+) cannot be created: template (.+) is set on (.+)$/s,
    "Cannot create timeseries [$1] since device template [$2] already set on path [$3].",
    327,
    516,
  ],
];

/** IoTDB has more codes and sentences about templates than we have errors. Undefined for all other errors. */
export function templateStatus({ code, message }: RingtideError, isLater: boolean): Status | undefined {
  const found = code.startsWith("TEMPLATE_") ? ANSWERS.find(([ours]) => ours.test(message)) : undefined;
  if (found === undefined) return undefined;
  const [ours, theirs, earlier, later] = found;
  return { code: isLater ? later : earlier, message: message.replace(ours, theirs) };
}
