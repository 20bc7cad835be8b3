// Sends requests to the HTTP ports of a cluster, and turns to the next node after a failure.

import { setTimeout as sleep } from "node:timers/promises";
import createClient, { type Client } from "openapi-fetch";
import type { components, paths } from "./api.js";

export type Schemas = components["schemas"];
type Answer<T> = { data?: T; error?: Schemas["Failure"] };

const TRIES = 12;
/** Longer than the ten seconds for which a node itself retries a request. */
const PATIENCE_MS = 12_000;

export function textOf(bytes: Schemas["Bytes"]): string {
  return typeof bytes === "string" ? bytes : Buffer.from(bytes.base64, "base64").toString();
}

/** Returns the JSON value of a record that has one text, or undefined if the record is absent. */
export function jsonOf<T>({ values: [value] }: { values: Schemas["Value"][] }): T | undefined {
  return value?.type === "text" ? (JSON.parse(textOf(value.value)) as T) : undefined;
}

/** Gives up if a node hangs. A feed never ends, so only its head must come in time. */
function fetchInTime(request: Request): Promise<Response> {
  if (!new URL(request.url).pathname.endsWith("/feed")) {
    return fetch(request, { signal: AbortSignal.timeout(PATIENCE_MS) });
  }
  const late = new AbortController();
  const timer = setTimeout(() => late.abort(), PATIENCE_MS);
  return fetch(request, { signal: late.signal }).finally(() => clearTimeout(timer));
}

export class Nodes {
  private readonly clients: Client<paths>[];
  private turn = 0;

  constructor(urls: string[]) {
    this.clients = urls.map((baseUrl) => createClient<paths>({ baseUrl, fetch: fetchInTime }));
  }

  /** Repeats a request even if it may have run. So it must do no harm if it runs twice, or late. */
  async call<T>(send: (client: Client<paths>) => Promise<Answer<T>>): Promise<T> {
    for (let tries = 1; ; tries++) {
      const turn = this.turn;
      const client = this.clients[turn % this.clients.length] as Client<paths>;
      const { data, error: failure } = await send(client).catch((): Answer<T> => ({}));
      if (data !== undefined) return data;
      // Without this object, the answer was lost, or it comes from a proxy.
      const error = failure?.error;
      if (tries === TRIES || (error?.executed === "no" && !error.retryable)) {
        throw new Error(error ? `${error.code}: ${error.message}` : "no node answers");
      }
      if (this.turn === turn) this.turn++;
      await sleep(error?.retry_after_ms ?? 50 * tries);
    }
  }

  transact(bucket: string, steps: Schemas["Step"][]): Promise<Schemas["Applied"]> {
    return this.call((client) =>
      client.POST("/v1/buckets/{bucket}/transaction", { params: { path: { bucket } }, body: { steps } }),
    );
  }

  /** Runs one request for a record. A failed precheck is a result, and no exception. */
  run(bucket: string, request: Schemas["BatchRequest"]): Promise<Schemas["BatchResult"]> {
    return this.call(async (client) => {
      const { data, error } = await client.POST("/v1/buckets/{bucket}/batch", {
        params: { path: { bucket } },
        body: { requests: [request] },
      });
      const result = data?.results[0];
      const failure = result?.error?.code === "condition_failed" ? undefined : result?.error;
      return failure ? { error: { error: failure } } : { data: result, error };
    });
  }

  /** Yields the pages of a feed until `signal` aborts. If its node dies, it goes on at another. */
  async *feed(bucket: string, signal: AbortSignal, cursor?: string): AsyncGenerator<Schemas["FeedPage"]> {
    while (!signal.aborted) {
      const stream = await this.call((client) =>
        client.GET("/v1/buckets/{bucket}/feed", {
          params: { path: { bucket }, query: { cursor } },
          parseAs: "stream",
        }),
      );
      for await (const line of linesOf(stream as ReadableStream<BufferSource>, signal)) {
        const page = JSON.parse(line) as Schemas["FeedLine"];
        if ("error" in page) break;
        cursor = page.cursor;
        yield page;
      }
      this.turn++;
      await sleep(100);
    }
  }
}

/** Ends without an error if the stream breaks, or is silent for ten seconds. */
async function* linesOf(stream: ReadableStream<BufferSource>, signal: AbortSignal): AsyncGenerator<string> {
  const reader = stream.pipeThrough(new TextDecoderStream()).getReader();
  const stop = () => void reader.cancel().catch(() => {});
  signal.addEventListener("abort", stop);
  try {
    for (let rest = ""; !signal.aborted; ) {
      const silence = setTimeout(stop, 10_000);
      const piece = await reader.read().catch(() => undefined);
      clearTimeout(silence);
      if (piece?.value === undefined) return;
      const lines = (rest + piece.value).split("\n");
      rest = lines.pop() ?? "";
      yield* lines;
    }
  } finally {
    signal.removeEventListener("abort", stop);
    stop();
  }
}
