import { describe, expect, it } from "vitest";
import type { HttpClient, HttpPost } from "../ports/index.ts";
import { type Disposable, expectCode, fixture } from "./support.ts";

type Received = Omit<HttpPost, "signal">;

export interface HttpFixture extends Disposable {
  readonly http: HttpClient;
  /** Starts a server and returns its origin. The handler returns a status, or undefined to close the connection. */
  serve(handler: (request: Received) => Promise<number | undefined>): Promise<string>;
}

/** Registers the tests that every HttpClient must pass. */
export function httpConformance(name: string, make: () => Promise<HttpFixture>): void {
  describe(`HttpClient: ${name}`, () => {
    const given = fixture(make);
    const post = (origin: string, signal = new AbortController().signal) =>
      given().http.post({ url: new URL("/secret?a=b", origin), headers: { token: "secret" }, body: "90 °C", signal });

    it.each([200, 307, 503])("sends exactly one request, and returns its status %i", async (status) => {
      const requests: string[][] = [];
      const origin = await given().serve(async ({ url, headers, body }) => {
        requests.push([url.pathname + url.search, headers["token"] ?? "", body]);
        return status;
      });
      expect(await post(origin)).toMatchObject({ status, body: "" });
      expect(requests).toEqual([["/secret?a=b", "secret", "90 °C"]]);
    });

    it("reports a closed connection without the path or the headers", async () => {
      const sent = post(await given().serve(async () => undefined));
      await expectCode(sent, "NET_UNREACHABLE");
      expect(await sent.catch(String)).not.toContain("secret");
    });

    it("stops waiting when the signal aborts, and sends nothing afterwards", async () => {
      const stop = new AbortController();
      const reason = new Error("stopped");
      let requests = 0;
      const origin = await given().serve(() => {
        requests++;
        stop.abort(reason);
        return new Promise(() => undefined);
      });
      await expect(post(origin, stop.signal)).rejects.toBe(reason);
      await expect(post(origin, stop.signal)).rejects.toBe(reason);
      expect(requests).toBe(1);
    });
  });
}
