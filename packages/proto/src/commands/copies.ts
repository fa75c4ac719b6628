import * as v from "valibot";
import type { CopySettings } from "../copies.ts";
import { COUNT, LENIENT_FLAG, POSITIVE_INTEGER, TEXT, unchecked } from "./parse.ts";

const FEED_POSITION = v.object({ index: POSITIVE_INTEGER, name: POSITIVE_INTEGER });

/**
 * The requests that a sync client or collector sends to its local node. Only the owner of the data directory may send
 * them. "Copy" in these names means a sync target or an export.
 */
export const COPY_COMMAND = v.variant("do", [
  /** Describes the cluster and this node. Returns `CopySource`. */
  v.object({ do: v.literal("greet") }),
  /** Creates a change feed, unless one with that name exists. Returns the feed as `ChangeFeed`. */
  v.object({ do: v.literal("begin"), name: TEXT, settings: unchecked<CopySettings>() }),
  /** Deletes the feed with that name, if it exists, so that a new one can start from scratch. Returns `Changed`. */
  v.object({ do: v.literal("end"), name: TEXT }),
  /**
   * Returns the feed's next change range in a group, as `CopyNext`. It returns the same range until `finished` confirms
   * its end. A feed that is new to the group starts after `finished`, if another feed has that position.
   */
  v.object({
    do: v.literal("next"),
    feed: POSITIVE_INTEGER,
    group: POSITIVE_INTEGER,
    finished: v.exactOptional(FEED_POSITION),
    /** State to store with the feed, readable from any node. At most 64 KiB. If absent, the stored note is kept. */
    note: v.exactOptional(v.pipe(v.unknown(), v.transform(String))),
    /**
     * Claims the group for twice this time, during which other nodes' programs skip it. With 0, the request changes
     * nothing but the note, and works whoever has claimed the group.
     */
    everyMs: COUNT,
  }),
  /**
   * Hard-links the range's files into `sync-client/CENTRE/snapshot/GROUP` in the data directory. The links last until
   * 10 minutes after the last request for the group, or until the node stops. Until then, repeating the request returns
   * the same links. Returns `CopyLinks`.
   */
  v.object({
    do: v.literal("link"),
    feed: POSITIVE_INTEGER,
    group: POSITIVE_INTEGER,
    end: FEED_POSITION,
    /** The directory name: letters, digits, `.`, `-` and `_`. */
    centre: TEXT,
    /** The name of a file that could not be read. The node fetches an intact copy from another node. */
    damaged: v.exactOptional(TEXT),
    /** Must be true. It identifies a sync client or collector of 0.6.0 or later. */
    supportsDeviceTags: LENIENT_FLAG,
  }),
  /**
   * Reports, for operators, the error that keeps the program from sending. A request without `code` clears it. The node
   * forgets it on restart. Returns `Changed`.
   */
  v.pipe(
    v.object({
      do: v.literal("tell"),
      centre: TEXT,
      code: v.exactOptional(TEXT),
      text: v.exactOptional(unchecked<string>()),
    }),
    v.check(({ code, text }) => code === undefined || v.is(TEXT, text), "needs a non-empty 'text' with its 'code'"),
  ),
  /** Announces the address of the node's collector. It is repeated every few seconds. Returns `Collecting`. */
  v.object({ do: v.literal("collect"), endpoint: TEXT }),
  /**
   * Returns `ExportTask`, if a SyncTool with this token is running and the task's creator is still authorized.
   * Only nodes of 0.6.0 read `supportsArchives`.
   */
  v.object({
    do: v.literal("ticket"),
    token: TEXT,
    task: POSITIVE_INTEGER,
    supportsArchives: LENIENT_FLAG,
    keepsExpiredRows: LENIENT_FLAG,
  }),
  /** Returns `secondsBehind` of the feed's `CopyReport`, unless a group does not know it. */
  v.object({ do: v.literal("lag"), feed: POSITIVE_INTEGER }),
  /** Releases the hard links. Returns `Changed`. */
  v.object({ do: v.literal("unlink"), group: POSITIVE_INTEGER, centre: TEXT }),
]);

export type CopyCommand = v.InferOutput<typeof COPY_COMMAND>;
export type CopyRequest<Name extends CopyCommand["do"]> = Extract<CopyCommand, { do: Name }>;
