import { spawn } from "node:child_process";
import { once } from "node:events";
import { type ClientHttp2Stream, connect, type IncomingHttpHeaders } from "node:http2";
import { setImmediate } from "node:timers/promises";
import {
  type Caller,
  type Connection,
  type Listener,
  nullLogger,
  RingtideError,
  type ServiceHandlers,
  utf8Bytes,
  utf8Text,
} from "@ringtide/common";
import { createMetrics, systemClock } from "@ringtide/common/node";
import { checksSpeed, eventually, HANG_LIMIT_MS, letTimePass } from "@ringtide/testkit/testing";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { createNet } from "../src/index.ts";

const SERVICE = "test.Service";
const LIMITS = { maxConnections: 10, maxMessageBytes: 1000 };
const TIMEOUT = { timeoutMs: HANG_LIMIT_MS };

const metrics = createMetrics();
const net = createNet({ logger: nullLogger, metrics, clock: systemClock });

async function listen(handlers: ServiceHandlers): Promise<Listener> {
  const listener = await net.listen({ host: "127.0.0.1", port: 0 }, { service: SERVICE, handlers, ...LIMITS });
  onTestFinished(() => listener.close(0));
  return listener;
}

function connectTo({ address }: Listener): Connection {
  const connection = net.connect(address, {
    service: SERVICE,
    metadata: {},
    connectTimeoutMs: HANG_LIMIT_MS,
    ...LIMITS,
  });
  onTestFinished(() => connection.close());
  return connection;
}

describe("a caller", () => {
  /** Echoes requests, and records the caller objects. Calls on one stream share one. */
  async function open() {
    const streams = new Set<Caller>();
    const listener = await listen({
      unary: {
        Echo: async (request, caller) => {
          streams.add(caller);
          await letTimePass(1);
          return request;
        },
      },
      serverStream: {
        async *Letters(request, caller) {
          streams.add(caller);
          for (const letter of utf8Text(request)) yield utf8Bytes(letter);
        },
      },
    });
    return { streams, listener, connection: connectTo(listener) };
  }

  const echo = async (connection: Connection, text: string) =>
    utf8Text(await connection.unary("Echo", utf8Bytes(text), TIMEOUT));

  it("makes one call after the other over one stream, and calls at the same time over several", async () => {
    const { streams, connection } = await open();
    for (const text of ["a", "b", "c"]) expect(await echo(connection, text)).toBe(text);
    expect(streams.size).toBe(1);
    const texts = Array.from({ length: 100 }, (_, i) => String(i));
    expect(await Promise.all(texts.map((text) => echo(connection, text)))).toEqual(texts);
    expect(streams.size).toBe(100);
    expect(await Promise.all(texts.map((text) => echo(connection, text)))).toEqual(texts);
    expect(streams.size).toBeLessThan(200);
  });

  it("continues after a result that was not read to its end", async () => {
    const { connection } = await open();
    for (let i = 0; i < 10; i++) {
      for await (const letter of connection.serverStream("Letters", utf8Bytes("abc"), TIMEOUT)) {
        expect(utf8Text(letter)).toBe("a");
        break;
      }
    }
    const letters: string[] = [];
    for await (const letter of connection.serverStream("Letters", utf8Bytes("abc"), TIMEOUT))
      letters.push(utf8Text(letter));
    expect(letters).toEqual(["a", "b", "c"]);
  });

  it("makes thousands of concurrent calls", async () => {
    const { connection } = await open();
    await echo(connection, "first");
    const texts = Array.from({ length: 3000 }, (_, i) => String(i));
    expect(await Promise.all(texts.map((text) => echo(connection, text)))).toEqual(texts);
  });

  it("does not use the stream of an aborted call again, even if its answer still arrives", async () => {
    const waiting: (() => void)[] = [];
    const listener = await listen({
      unary: {
        Get: async (request) => {
          if (utf8Text(request) === "alone") return request;
          await new Promise<void>((resolve) => {
            if (waiting.push(resolve) === 3) for (const answer of waiting) answer();
          });
          return request;
        },
      },
    });
    const connection = connectTo(listener);
    const get = (text: string, signal?: AbortSignal) =>
      connection.unary("Get", utf8Bytes(text), { ...TIMEOUT, ...(signal && { signal }) });
    await get("alone");
    await setImmediate();
    const abort = new AbortController();
    // The three answers arrive together, in this order.
    const first = get("a").then(() => abort.abort());
    const aborted = get("b", abort.signal).catch(() => undefined);
    const last = get("c").then(() => Promise.all([get("alone"), get("alone")]));
    expect((await last).map(utf8Text)).toEqual(["alone", "alone"]);
    await Promise.all([first, aborted]);
  });

  it("does not hold up other calls with its free streams", async () => {
    let begun = 0;
    const listener = await listen({
      unary: {
        Echo: (request) => letTimePass(5).then(() => request),
        Wait: () => {
          begun++;
          return new Promise(() => undefined);
        },
      },
    });
    const connection = connectTo(listener);
    const echoes = () => Promise.all(Array.from({ length: 32 }, () => echo(connection, "a")));
    await echoes();
    const wait = () => connection.unary("Wait", utf8Bytes(""), TIMEOUT).catch(() => undefined);
    for (let i = 0; i < 992; i++) void wait();
    const others = echoes();
    for (let i = 0; i < 32; i++) void wait();
    await others;
    await expect.poll(() => begun).toBe(1024);
  });

  it("does not hold up the end of a port or of a connection with free streams", async () => {
    const { connection, listener } = await open();
    await Promise.all([echo(connection, "a"), echo(connection, "b")]);
    const beganMs = performance.now();
    // The timer that would end the connection by force never fires.
    vi.useFakeTimers({ toFake: ["setTimeout"] });
    connection.close();
    vi.useRealTimers();
    const connections = async () =>
      new RegExp(`^ringtide_net_connections\\{port="${listener.address.port}"\\} (\\d+)$`, "m").exec(
        await metrics.render(),
      )?.[1];
    await expect.poll(connections).toBe("0");
    await echo(connectTo(listener), "c");
    await listener.close(Number.POSITIVE_INFINITY);
    if (checksSpeed) expect(performance.now() - beganMs).toBeLessThan(900);
  });

  it("lets its process end while streams are free", async () => {
    const { listener } = await open();
    const program = `
      import { createNet } from "${import.meta.resolve("../src/index.ts")}";
      import { nullLogger } from "${import.meta.resolve("@ringtide/common")}";
      import { createMetrics, systemClock } from "${import.meta.resolve("@ringtide/common/node")}";
      const net = createNet({ logger: nullLogger, metrics: createMetrics(), clock: systemClock });
      const connection = net.connect(${JSON.stringify(listener.address)}, ${JSON.stringify({
        service: SERVICE,
        metadata: {},
        connectTimeoutMs: HANG_LIMIT_MS,
        ...LIMITS,
      })});
      for (let i = 0; i < 3; i++) await connection.unary("Echo", Uint8Array.of(65), ${JSON.stringify(TIMEOUT)});
      console.log("done");
    `;
    const child = spawn(process.execPath, ["--input-type=module", "--eval", program], {
      stdio: ["ignore", "pipe", "inherit"],
    });
    onTestFinished(() => void child.kill());
    let output = "";
    child.stdout.on("data", (text) => {
      output += String(text);
    });
    expect(await once(child, "exit")).toEqual([0, null]);
    expect(output).toBe("done\n");
  });
});

describe("a port", () => {
  const END = 0x80;

  interface Answer {
    readonly messages: { readonly flag: number; readonly text: string }[];
    readonly trailers: IncomingHttpHeaders;
  }

  /** Opens a stream that is to be kept, and collects what comes back. */
  function openStream({ address: { port } }: Listener, method: string): { call: ClientHttp2Stream; answer: Answer } {
    const session = connect(`http://127.0.0.1:${port}`);
    session.on("error", () => undefined); // the port may end the connection
    onTestFinished(() => session.destroy());
    const call = session.request({
      ":method": "POST",
      ":path": `/${SERVICE}/${method}`,
      "content-type": "application/grpc",
      te: "trailers",
      "ringtide-keep": "1",
    });
    const answer: Answer = { messages: [], trailers: {} };
    let data = Buffer.alloc(0);
    call.on("data", (piece: Buffer) => {
      data = Buffer.concat([data, piece]);
      while (data.length >= 5 && data.length >= 5 + data.readUInt32BE(1)) {
        const end = 5 + data.readUInt32BE(1);
        answer.messages.push({ flag: data[0] as number, text: data.toString("utf8", 5, end) });
        data = data.subarray(end);
      }
    });
    for (const event of ["response", "trailers"])
      call.on(event, (headers: IncomingHttpHeaders) => Object.assign(answer.trailers, headers));
    call.on("error", () => undefined);
    return { call, answer };
  }

  function request(text: string): Buffer {
    return Buffer.concat([Buffer.from([0, 0, 0, 0, text.length]), Buffer.from(text)]);
  }

  const handlers: ServiceHandlers = {
    unary: {
      Echo: async (message) => {
        if (utf8Text(message) === "bad") throw new RingtideError("PATH_NOT_FOUND", "no such thing");
        return message;
      },
      Never: () => new Promise(() => undefined),
    },
  };

  it("answers one request after the other on a stream, each with its status in a message", async () => {
    const { call, answer } = openStream(await listen(handlers), "Echo");
    const ok = { flag: END, text: "grpc-status:0\r\n" };
    call.write(request("a"));
    await expect.poll(() => answer.messages).toEqual([{ flag: 0, text: "a" }, ok]);
    answer.messages.length = 0;
    call.write(request("bad"));
    await expect.poll(() => answer.messages.length).toBe(1);
    expect(answer.messages[0]?.flag).toBe(END);
    expect(answer.messages[0]?.text).toContain("ringtide-code:PATH_NOT_FOUND\r\n");
    answer.messages.length = 0;
    call.end(request("b"));
    await once(call, "close");
    expect(answer.messages[0]).toEqual({ flag: 0, text: "b" });
    expect(answer.trailers["grpc-status"]).toBe("0");
  });

  it("refuses a request that comes before the last one is answered", async () => {
    const { call, answer } = openStream(await listen(handlers), "Never");
    call.write(Buffer.concat([request("a"), request("b")]));
    await once(call, "close");
    expect(answer).toMatchObject({ messages: [], trailers: { "ringtide-code": "FRAME_MALFORMED" } });
  });

  it("asks authorize once for each call", async () => {
    let asked = 0;
    const authorize = () => void asked++;
    const listener = await net.listen(
      { host: "127.0.0.1", port: 0 },
      { service: SERVICE, handlers, authorize, ...LIMITS },
    );
    onTestFinished(() => listener.close(0));
    const connection = connectTo(listener);
    for (let calls = 1; calls <= 3; calls++) {
      await connection.unary("Echo", utf8Bytes("a"), TIMEOUT);
      expect(asked).toBe(calls);
    }
  });

  it("gives the whole of a long error, however short messages may be", async () => {
    const details = { path: "x".repeat(2000) };
    const fail = async () => {
      throw new RingtideError("PATH_NOT_FOUND", "long", { details });
    };
    const connection = connectTo(await listen({ unary: { Fail: fail } }));
    await expect(connection.unary("Fail", utf8Bytes(""), TIMEOUT)).rejects.toMatchObject({
      code: "PATH_NOT_FOUND",
      details,
    });
  });

  it("refuses a request that is too large", async () => {
    const { call, answer } = openStream(await listen(handlers), "Echo");
    call.write(request("a"));
    await expect.poll(() => answer.messages.length).toBe(2);
    call.write(Buffer.from([0, 0, 0, 4, 0]));
    await expect.poll(() => answer.trailers["ringtide-code"]).toBe("TABLET_TOO_LARGE");
  });

  it("refuses a call with one request of a duplex method", async () => {
    const connection = connectTo(await listen({ duplex: { Talk: () => undefined } }));
    await expect(connection.unary("Talk", utf8Bytes("a"), TIMEOUT)).rejects.toMatchObject({ code: "UNSUPPORTED" });
  });

  it("that closes answers what has arrived, and refuses the next request", async () => {
    const [arrived, mayAnswer] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const slow = async (message: Uint8Array): Promise<Uint8Array> => {
      arrived.resolve();
      await mayAnswer.promise;
      return message;
    };
    const listener = await listen({ unary: { ...handlers.unary, Slow: slow } });
    const busy = openStream(listener, "Slow");
    const free = openStream(listener, "Echo");
    free.call.write(request("a"));
    await expect.poll(() => free.answer.messages.length).toBe(2);
    busy.call.write(request("slow"));
    await arrived.promise;
    const closed = listener.close(HANG_LIMIT_MS);
    await expect.poll(() => free.answer.trailers["ringtide-code"]).toBe("SHUTTING_DOWN");
    mayAnswer.resolve();
    await closed;
    await eventually("the answer has ended", () => "grpc-status" in busy.answer.trailers);
    expect(busy.answer.messages).toEqual([{ flag: 0, text: "slow" }]);
    expect(busy.answer.trailers["grpc-status"]).toBe("0");
  });
});
