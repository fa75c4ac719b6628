import { type GroupNumber, type PathPattern, randomBelow, splitPath } from "@ringtide/common";
import { PASSING_GROUPS, type Selection } from "@ringtide/engine";
import type { CopyBorder, CopyFeed } from "@ringtide/proto";
import { cleaningUp } from "./clean-up.ts";
import { GroupNote } from "./notes.ts";
import { RangeTransfer, type TransferParts } from "./range-transfer.ts";

type ResendParts = TransferParts & { readonly selection: Selection };

/** Rows that are written meanwhile are sent after the others. So often at most. */
const MAX_PASSES = 20;

/**
 * Sends a selection of everything again, over a feed of its own: so each row counts once at the centre, and what it takes
 * does not depend on how far the usual copy is.
 *
 * A row that is sent again could undo a newer version or a deletion that the usual copy has brought meanwhile. That is in the
 * next range of this feed. So ranges are sent until one has nothing of the selection.
 */
export async function sendAgain(parts: ResendParts, path: PathPattern): Promise<void> {
  const { ports, node, source, settings, attempts, log } = parts;
  const name = `resend-${settings.centre}-${source.node}`;
  // One that was killed may have left it.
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
}

async function sendGroup(parts: ResendParts, feed: CopyFeed, group: GroupNumber): Promise<void> {
  const { ports, node, settings, tally, attempts, feed: usual } = parts;
  let finished: CopyBorder | undefined;
  // The centre takes ranges only of feeds that it was greeted with. To it, these are of one more group of the usual copy.
  const alias = PASSING_GROUPS.first + randomBelow(ports.random, PASSING_GROUPS.count);
  const sentAs = { feed: usual.id, group: alias };
  for (let pass = 0; pass < MAX_PASSES; pass++) {
    const { chunks } = tally;
    const request = { feed: feed.id, group, everyMs: settings.periodMs, ...(finished && { finished }) };
    const next = await attempts.run(() => node.next(request));
    if (next.state !== "range" || next.end === undefined) return;
    const selection = pass === 0 ? withoutDeletions(parts.selection) : parts.selection;
    await new RangeTransfer({ ...parts, feed, sentAs, selection }, group, next.end, next).run();
    // The first range may have ended earlier, if the group knew the feed from a loss.
    if (pass > 0 && tally.chunks === chunks) return;
    finished = next.end;
  }
}

/** The first range has the rows as they are at its end. Its deletions are kept for other feeds, and undo nothing of this one. */
function withoutDeletions({ takes, partOf }: Selection): Selection {
  return { takes, partOf: (item) => (item.kind === "deletion" ? undefined : partOf(item)) };
}

/** The usual copy no longer lists what has arrived now. */
async function forgive({ node, tally }: TransferParts, feed: number, group: number, path: PathPattern): Promise<void> {
  // It only looks, because a sender beside another node may have the group.
  const request = { feed, group, everyMs: 0 };
  const note = new GroupNote((await node.next(request)).note);
  const isOver = (series: string) => path.matchesPrefixOf(splitPath(series)) && !tally.hasRefused(series);
  if (note.forgive(isOver)) await node.next({ ...request, note: note.textAt() });
}
