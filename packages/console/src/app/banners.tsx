/* The messages above every page. */

import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { type CallError, UNREACHABLE } from "../api/calls.ts";
import { handOver } from "../sql/hand-over.ts";
import { addressesOf, httpUrl } from "../ui/addresses.ts";
import { useConsole } from "../ui/context.ts";
import { Code } from "../ui/copy.tsx";
import { ageText, clockText, sentence } from "../ui/format.ts";
import { Notice } from "../ui/parts.tsx";

/** Says that the serving node is gone, and offers the others. */
export function OutageBanner({ error, sinceMs }: { readonly error: CallError; readonly sinceMs: number }): JSX.Element {
  const context = useConsole();
  const [nowMs, setNowMs] = useState(Date.now());
  useEffect(() => {
    const timer = setInterval(() => setNowMs(Date.now()), 1000);
    return () => clearInterval(timer);
  }, []);
  const others = addressesOf(context, "http").filter(({ node }) => node !== context.node);
  const isLeaving = context.nodes.some(({ node, state }) => node === context.node && state === "leaving");
  const fragment = (): string => handOver(context.user);
  return (
    <Notice tone="bad">
      <p>
        <strong role="alert">
          {error.code === UNREACHABLE
            ? `Node ${context.node}, which serves this page, does not respond.`
            : sentence(error.message)}
        </strong>{" "}
        You see the state of {clockText(sinceMs, context.zone)}, {ageText(nowMs - sinceMs)} ago.{" "}
        {isLeaving
          ? "The node was being removed from the cluster, and a removed node does not come back."
          : "The page continues by itself, unless the node was removed from the cluster."}
      </p>
      {others.length > 0 && (
        <p class="row">
          {others.map((address) => {
            const url = `${httpUrl(context, "http", address)}/`;
            // The text may have changed since the link was rendered.
            const update = ({ currentTarget }: { readonly currentTarget: HTMLAnchorElement }): void => {
              currentTarget.href = url + fragment();
            };
            return (
              <a
                key={address.node}
                class={address.state === "up" ? "button" : "button quiet"}
                href={url + fragment()}
                onClick={update}
              >
                {address.state === "up"
                  ? `Continue on node ${address.node}`
                  : `Try node ${address.node}, which was ${address.state}`}
              </a>
            );
          })}
        </p>
      )}
    </Notice>
  );
}

export function SetPassword(): JSX.Element {
  return <Code text="ALTER USER root SET PASSWORD 'a long password'" />;
}

export function NoPasswordBanner(): JSX.Element {
  return (
    <details class="no-password warning">
      <summary>
        This cluster has no passwords: whoever can reach it can change all data. <u>Set a password</u>
      </summary>
      <p>
        Run this statement on the SQL page or in the shell. All clients then need a password, and other machines can
        open this console too.
      </p>
      <SetPassword />
    </details>
  );
}
