import { OwnNode } from "@ringtide/client/internal";
import {
  asRingtideError,
  DEFAULT_POLICY_OMITTED,
  omissionText,
  omittedDefaults,
  omittedPolicies,
  type PathPattern,
  type RingtideError,
  randomBelow,
  sleep,
} from "@ringtide/common";
import { selectionOf, type TimeRange } from "@ringtide/engine";
import type { CopySource } from "@ringtide/proto";
import { withAdvice } from "./advice.ts";
import { Attempts } from "./attempts.ts";
import { cleaningUp } from "./clean-up.ts";
import { Condition } from "./condition.ts";
import { Delivery } from "./delivery.ts";
import { Meeting } from "./meeting.ts";
import { isSent, policiesOf } from "./paths.ts";
import type { SenderPorts } from "./ports.ts";
import type { TransferParts } from "./range-transfer.ts";
import { type Progress, type RoundReport, Tally } from "./report.ts";
import { sendAgain } from "./resend.ts";
import { Round } from "./round.ts";
import type { SenderSettings } from "./settings.ts";
import { SyncLog } from "./sync-log.ts";
import { type Verdict, verify } from "./verification.ts";

interface SenderEvents {
  readonly onProgress?: (progress: Progress) => void;
  readonly onRound?: (report: RoundReport) => void;
}

interface VerifyOptions {
  readonly sends: boolean;
  readonly waits?: number;
  /** Returns true if the device's rows have a TTL on the source. */
  readonly expires: (device: string) => boolean;
  readonly signal: AbortSignal;
}

/** Each report is a login at the target, and a call to all nodes of the source. */
const MIN_REPORT_INTERVAL_MS = 10_000;

/** The sync client: sends the rows of one node's groups to a target cluster, in rounds. */
export class Sender {
  readonly #ports: SenderPorts;
  readonly #settings: SenderSettings;
  readonly #events: SenderEvents;
  readonly #log: SyncLog;
  readonly #node: OwnNode;
  readonly #meeting: Meeting;
  readonly #condition = new Condition();
  /** True if the node may still be showing an error from this client or an earlier one. */
  #isShown = true;
  /** Set if the last round did not send a default retention policy. */
  #omission: string | undefined;
  #reportedMs = Number.NEGATIVE_INFINITY;

  private constructor(ports: SenderPorts, settings: SenderSettings, events: SenderEvents, log: SyncLog) {
    this.#ports = ports;
    this.#settings = settings;
    this.#events = events;
    this.#log = log;
    this.#node = new OwnNode(settings.dataDirectory, ports);
    this.#meeting = new Meeting(ports, settings, this.#node);
  }

  static async open(ports: SenderPorts, settings: SenderSettings, events: SenderEvents = {}): Promise<Sender> {
    const log = await SyncLog.open(ports, `${settings.dataDirectory}/sync-client/${settings.targetName}`);
    return new Sender(ports, settings, events, log);
  }

  /** Runs one round per period until the signal aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock, random, logger } = this.#ports;
    const { periodMs } = this.#settings;
    // Start the second round at a random time within the period, so that clients started together spread out.
    let everyMs = randomBelow(random, periodMs) + 1;
    while (!signal.aborted) {
      const sinceMs = clock.monotonicMs();
      try {
        const report = await this.round(signal);
        if (clock.monotonicMs() - this.#reportedMs >= MIN_REPORT_INTERVAL_MS) await this.reportLag(signal);
        if (!report.isPaused) this.#condition.sends(() => logger.info("sync resumed"));
        if (this.#omission !== undefined) await this.#tellNode({ code: DEFAULT_POLICY_OMITTED, text: this.#omission });
        else if (this.#isShown) await this.#tellNode(undefined);
        this.#events.onRound?.(report);
      } catch (error) {
        if (!signal.aborted) await this.#tell(asRingtideError(error));
      }
      const leftMs = Math.max(everyMs - (clock.monotonicMs() - sinceMs), 0);
      everyMs = periodMs;
      await sleep(clock, leftMs, signal).catch(() => undefined);
    }
    // Clear the reported error on shutdown, so that nodetool stops showing it.
    if (this.#isShown) await this.#tellNode(undefined);
  }

  /** Tells the target how far it is behind. Call it after a round, whose rows have arrived even if this fails. */
  async reportLag(signal: AbortSignal): Promise<void> {
    try {
      await this.#meeting.reportLag(signal);
      this.#reportedMs = this.#ports.clock.monotonicMs();
    } catch (error) {
      signal.throwIfAborted();
      // The target reports the silence, and the next round with rows reports the cause.
      this.#ports.logger.debug("failed to report the lag to the target", { reason: String(error) });
    } finally {
      this.#meeting.close();
    }
  }

  async #tell(error: RingtideError): Promise<void> {
    this.#say(error, "sync round failed; retrying in the next round");
    // Report it every time, because the node forgets it when it restarts.
    await this.#tellNode({ code: error.code, text: error.message });
  }

  #say({ code, message }: RingtideError, what: string): void {
    this.#condition.fails(`${code}: ${message}`, () => this.#ports.logger.error(what, { code, reason: message }));
  }

  /** Sets or clears the error that `nodetool sync` and `doctor` show. The node itself may be down. */
  async #tellNode(trouble: { readonly code: string; readonly text: string } | undefined): Promise<void> {
    this.#isShown = true;
    try {
      await this.#node.tell(this.#settings.targetName, trouble);
      this.#isShown = trouble !== undefined;
    } catch (error) {
      this.#ports.logger.debug("failed to report the sync state to the local node", { reason: String(error) });
    }
  }

  /** Runs one round. Throws if an error needs operator action, or after too many consecutive failures. */
  round(signal: AbortSignal): Promise<RoundReport> {
    const onProgress = (progress: Progress) => this.#events.onProgress?.(progress);
    return this.#attempt(this.#meeting, this.#settings, this.#log, signal, (parts) =>
      new Round({ ...parts, meeting: this.#meeting, signal, onProgress }).run(),
    );
  }

  /** Resends this node's data for a path. `rangeIn` returns the time range in the cluster's precision. */
  async resend(
    path: PathPattern,
    rangeIn: (precision: CopySource["precision"]) => TimeRange,
    signal: AbortSignal,
  ): Promise<RoundReport> {
    const settings = { ...this.#settings, storageGroups: [] };
    // The target needs no other storage groups for this.
    const greeted = { ...settings, storageGroups: [path.exactPrefix.join(".")] };
    const meeting = new Meeting(this.#ports, greeted, this.#node);
    const directory = `${settings.dataDirectory}/sync-client/${settings.targetName}/resend`;
    const log = await SyncLog.open(this.#ports, directory);
    const onProgress = (doneBytes: number, totalBytes: number) =>
      this.#events.onProgress?.({
        ...{ doneGroups: 0, totalGroups: 1, doneBytes, totalBytes, bytesPerSecond: 0, leftMs: undefined },
      });
    const work = () =>
      this.#attempt(meeting, settings, log, signal, async (parts) => {
        const { precision, encoderVersion } = parts.source;
        const selection = selectionOf(path, rangeIn(precision), encoderVersion);
        await sendAgain({ ...parts, selection, onProgress }, path);
      });
    return cleaningUp(this.#ports.logger, work, () => this.#ports.disk.removeDir(directory));
  }

  #checkDefaults(source: CopySource, { storageGroups }: SenderSettings): void {
    const omissions = omittedDefaults(storageGroups, policiesOf(source)).map(omissionText);
    const message = `${omissions.join("; ")}: add it to sync_storage_groups, and send its earlier rows with --resend`;
    if (omissions.length > 0 && message !== this.#omission) this.#ports.logger.warn(message);
    this.#omission = omissions.length === 0 ? undefined : message;
  }

  async #attempt(
    meeting: Meeting,
    settings: SenderSettings,
    log: SyncLog,
    signal: AbortSignal,
    work: (parts: Omit<TransferParts, "onProgress">) => Promise<void>,
  ): Promise<RoundReport> {
    const { clock, random, logger } = this.#ports;
    const { maxFailures, maxBytesPerSecond } = settings;
    const tally = new Tally(clock);
    const attempts = new Attempts({
      ...{ clock, random, maxFailures, signal },
      onFailure: (error) => this.#say(error, "sync attempt failed; retrying"),
    });
    let delivery: Delivery | undefined;
    const attempt = async () => {
      const { source, feed } = await attempts.run(() => meeting.begin(signal));
      log.use(feed.id, settings);
      if (feed.isPaused) {
        this.#condition.isPaused(() => logger.info("the sync target is paused; nothing is sent", { name: feed.name }));
        return tally.report(0, true);
      }
      this.#checkDefaults(source, settings);
      await attempts.run(() => meeting.followPolicies(source, feed, signal));
      const connect = (elsewhere: boolean) => meeting.connect(feed, elsewhere, signal);
      delivery = new Delivery({ clock, attempts, signal, maxBytesPerSecond, connect });
      await work({ ports: this.#ports, settings, log, node: this.#node, source, feed, attempts, delivery, tally });
      return tally.report(delivery.sentBytes);
    };
    try {
      return await cleaningUp(logger, attempt, () => log.save({ isDue: true }));
    } catch (error) {
      throw signal.aborted ? error : withAdvice(asRingtideError(error));
    } finally {
      delivery?.close();
      meeting.close();
    }
  }

  /**
   * Compares a path on both clusters. If `sends` is true, no other client runs on this node, so this one sends the
   * missing rows. Otherwise it waits for up to `waits` periods.
   */
  async verify(path: string, { sends, waits: periods = 2, expires, signal }: VerifyOptions): Promise<Verdict> {
    const { periodMs, storageGroups, sendsDeletions } = this.#settings;
    for (const omission of omittedPolicies([path], policiesOf(await this.#node.greet())))
      this.#ports.logger.warn(`${omissionText(omission)}: only the named path is compared`);
    let waits = periods;
    const advance = async () => {
      if (waits === 0) return false;
      if (sends && (await this.round(signal)).elsewhere === 0) return false;
      await sleep(this.#ports.clock, periodMs, signal);
      return --waits > 0;
    };
    return verify(path, {
      here: (of) => this.#node.sums(of, signal),
      there: (of) => this.#meeting.sums(of, signal),
      isSent: (device) => isSent(device, storageGroups),
      // With limited deletions, the target keeps its older rows even if there is no TTL.
      keepsOlder: (device) => sendsDeletions === true || expires(device),
      advance,
    });
  }

  close(): void {
    this.#meeting.close();
    this.#node.close();
  }
}
