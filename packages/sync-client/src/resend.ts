import { type GroupNumber, type PathPattern, randomBelow, splitPath } from "@ringtide/common";
import { PASSING_GROUPS, type Selection } from "@ringtide/engine";
import type { ChangeFeed, ChangeFeedPosition } from "@ringtide/proto";
import { cleaningUp } from "./clean-up.ts";
import { GroupNote } from "./notes.ts";
import { RangeTransfer, type TransferParts } from "./range-transfer.ts";

type ResendParts = TransferParts & { readonly selection: Selection };

/** Rows written during one pass are sent in the next, up to this many passes. */
const MAX_PASSES = 20;

/**
 * Resends the selected series over a temporary feed, so that each row takes effect once on the target, regardless of
 * the main feed's progress.
 *
 * A resent row could undo a newer version or a deletion that the main feed has delivered in the meantime. That change
 * is in the temporary feed's next range, so ranges are sent until one contains nothing of the selection.
 */
export async function sendAgain(parts: ResendParts, path: PathPattern): Promise<void> {
  const { ports, node, source, settings, attempts, log } = parts;
  const name = `resend-${settings.targetName}-${source.node}`;
  // A killed client may have left this feed behind.
  await attempts.run(() => node.end(name));
  const feed = await attempts.run(() => node.begin(name, { kind: "export" }));
  log.use(feed.id);
  const sendAll = async () => {
    for (const { group } of source.groups) {
      await sendGroup(parts, feed, group);
      await attempts.run(() => forgive(parts, parts.feed.id, group, path));
    }
  };
  await cleaningUp(ports.logger, sendAll, () => node.end(name));
  const { groups, groupCount } = source;
  if (groups.length < groupCount)
    ports.logger.warn(
      `this node has ${groups.length} of the ${groupCount} data groups, and has resent only their rows. Repeat the command on the other nodes`,
    );
}

async function sendGroup(parts: ResendParts, feed: ChangeFeed, group: GroupNumber): Promise<void> {
  const { ports, node, settings, tally, attempts, feed: usual } = parts;
  let finished: ChangeFeedPosition | undefined;
  // The target accepts only feeds that it was greeted with, so send these ranges as an extra group of the main feed.
  const alias = PASSING_GROUPS.first + randomBelow(ports.random, PASSING_GROUPS.count);
  const sentAs = { feed: usual.id, group: alias };
  for (let pass = 0; pass < MAX_PASSES; pass++) {
    const { chunks } = tally;
    const request = { feed: feed.id, group, everyMs: settings.periodMs, ...(finished && { finished }) };
    const next = await attempts.run(() => node.next(request));
    if (next.state !== "range" || next.end === undefined) return;
    const selection = pass === 0 ? withoutDeletions(parts.selection) : parts.selection;
    await new RangeTransfer({ ...parts, feed, sentAs, selection }, group, next.end, next).run();
    // Do not stop after the first range: it may be an old one, if recording a loss has already created the feed.
    if (pass > 0 && tally.chunks === chunks) return;
    finished = next.end;
  }
}

/** The first range has the rows as of its end. Its deletions were retained for other feeds, and do not apply here. */
function withoutDeletions({ takes, partOf }: Selection): Selection {
  return { takes, partOf: (item) => (item.kind === "deletion" ? undefined : partOf(item)) };
}

/** Removes the series that have now arrived from the main feed's list of rejections. */
async function forgive({ node, tally }: TransferParts, feed: number, group: number, path: PathPattern): Promise<void> {
  // Do not claim the group, because another node's client may be sending it.
  const request = { feed, group, everyMs: 0 };
  const note = new GroupNote((await node.next(request)).note);
  const isOver = (series: string) => path.matchesPrefixOf(splitPath(series)) && !tally.hasRefused(series);
  if (note.forgive(isOver)) await node.next({ ...request, note: note.textAt() });
}
