import { Exclusive, RingtideError, randomId, sleep } from "@ringtide/common";
import { Violation } from "../checks/violation.ts";
import { type StartFault, upNodes } from "./fault.ts";

const SENDERS = 100;
const BODY_BYTES = 1024 * 1024;
const TIMEOUT_MS = 5000;
const VALUES = [{ kind: "integer", value: 1n }] as const;

/**
 * Many senders deliver their backlogs to one node at once. Work takes no virtual time, so each writes one row, and stands
 * for a large body by its declared size and by a delay. On the client port, the workload's own writes then wait and are
 * rejected too, and its history shows whether they still take effect exactly once.
 */
export const burstOfSenders: StartFault = (scene) => {
  const { random } = scene;
  const up = upNodes(scene);
  const node = up.length === 0 ? undefined : random.pick(up);
  const sessions = node?.node?.sessions;
  const process = node?.machine.process;
  if (node === undefined || sessions === undefined || process === undefined) return undefined;
  const { clock } = process;
  const protocol = random.pick(["client", "client", "line", "iotdb"] as const);
  const parseMs = random.between(50, 250);
  const processor = new Exclusive();
  const timeout = new AbortController();
  const { principal } = sessions.ownSession();
  const write = async (): Promise<void> => {
    if (timeout.signal.aborted)
      scene.accuse(new Violation("abandoned writes are dropped", `${node.name} started one after its sender had left`));
    await processor.run(() => sleep(clock, parseMs, timeout.signal));
    const session = sessions.requestSession({ session: randomId(process.random), principal, zone: "UTC" });
    const time = BigInt(Math.floor(clock.monotonicMs()));
    await sessions.insertRows(session, [{ device: "root.history.backlog", time, measurements: ["v"], values: VALUES }]);
  };
  const send = async (): Promise<void> => {
    if (timeout.signal.aborted) return;
    try {
      await sessions.writeGate.run(
        { user: principal.name, protocol, abandoned: () => timeout.signal },
        BODY_BYTES,
        write,
      );
    } catch (error) {
      if (!(error instanceof RingtideError)) throw error;
      if (error.details["isShed"] === true) scene.count("write rejected by admission control");
    }
  };
  scene.say(`${SENDERS} senders overload ${node.name} (${protocol})`);
  // The timers belong to the node's process, so nothing runs while it is paused or after it has ended.
  for (let sender = 0; sender < SENDERS; sender++) clock.setTimer(random.between(0, 500), () => void send());
  return {
    forMs: TIMEOUT_MS,
    end: () => void clock.setTimer(0, () => timeout.abort(new RingtideError("NET_TIMEOUT", "the senders gave up"))),
  };
};
