// Uses Coterie's HTTP port. README.md says how to run it.

import createClient from "openapi-fetch";
import type { components, paths } from "./api.js";

type Schemas = components["schemas"];

const client = createClient<paths>({ baseUrl: process.argv[2] ?? "http://localhost:8098" });

function bytesOf(bytes: Schemas["Bytes"]): Buffer {
  return typeof bytes === "string" ? Buffer.from(bytes) : Buffer.from(bytes.base64, "base64");
}

/** Calls `send` again only if the node says that this is safe. */
async function call<T>(send: () => Promise<{ data?: T; error?: Schemas["Failure"] }>): Promise<T> {
  for (let tries = 1; ; tries++) {
    const { data, error: failure } = await send();
    if (failure === undefined) return data as T;
    const { code, message, retryable, retry_after_ms: pause = 100 } = failure.error;
    if (!retryable || tries === 5) throw new Error(`${code}: ${message}`);
    await new Promise((resolve) => setTimeout(resolve, pause));
  }
}

/** Runs one request of a batch, in which keys and values are JSON. */
async function run(request: Schemas["BatchRequest"]): Promise<Schemas["BatchResult"]> {
  return call(async () => {
    const { data, error } = await client.POST("/v1/buckets/{bucket}/batch", {
      params: { path: { bucket: "default" } },
      body: { requests: [request] },
    });
    const result = data?.results[0];
    return { data: result, error: result?.error ? { error: result.error } : error };
  });
}

async function read(key: Schemas["Bytes"]): Promise<{ context?: string; values: Buffer[] }> {
  const { record } = await run({ op: "get", key });
  const texts = (record?.values ?? []).filter((value) => value.type === "text");
  return { context: record?.context, values: texts.map((text) => bytesOf(text.value)) };
}

async function mergeSiblings(): Promise<void> {
  // Two writers begin with the same read, so neither replaces the other.
  const { context } = await read("list");
  await run({ op: "put", key: "list", value: "tea", context });
  await run({ op: "put", key: "list", value: "jam", context });
  const both = await read("list");
  const merged = both.values.map(String).sort().join(", ");
  await run({ op: "put", key: "list", value: merged, context: both.context });
  console.log(`${both.values.length} siblings became: ${(await read("list")).values.join(" | ")}`);
}

async function storeBytes(): Promise<void> {
  const key = { base64: Buffer.from([0xff, 0x00]).toString("base64") };
  await run({ op: "put", key, value: { base64: Buffer.from([0xc3, 0x28]).toString("base64") } });
  console.log(`bytes: ${(await read(key)).values[0]?.toString("hex")}`);
}

async function change(key: string, operations: Schemas["Operations"]): Promise<bigint[]> {
  const { results } = await call(() =>
    client.POST("/v1/buckets/{bucket}/keys/{key}", {
      params: { path: { bucket: "carts", key } },
      body: { operations },
    }),
  );
  return results.map((result) => BigInt(result.outcome));
}

async function useTypes(): Promise<void> {
  await change("visits", [{ op: "remove_key" }, { op: "add", amount: String(2n ** 53n) }]);
  console.log(`visits: ${await change("visits", [{ op: "add", amount: 1 }])}`);
  await change("ann", [{ op: "add_member", member: "tea" }, { op: "add_member", member: "milk" }]);
}

/** Yields the pages of a feed until it has caught up. */
async function* pages(bucket: string): AsyncGenerator<Schemas["FeedPage"]> {
  const stream = await call(() =>
    client.GET("/v1/buckets/{bucket}/feed", {
      params: { path: { bucket }, query: { follow: false } },
      parseAs: "stream",
    }),
  );
  const reader = stream?.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (let piece = await reader?.read(); piece?.value; piece = await reader?.read()) {
    const lines = (rest + piece.value).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) {
      const page = JSON.parse(line) as Schemas["FeedLine"];
      if ("error" in page) throw new Error(page.error.message);
      yield page;
    }
  }
}

async function readFeed(): Promise<void> {
  const sets = new Map<string, string>();
  for await (const page of pages("carts")) {
    for (const event of page.events) {
      if (event.kind !== "record" || event.values[0]?.type !== "set") continue;
      sets.set(String(bytesOf(event.key)), event.values[0].members.map(bytesOf).join(", "));
    }
  }
  for (const [key, members] of sets) console.log(`the cart of ${key}: ${members}`);
}

await mergeSiblings();
await storeBytes();
await useTypes();
await readFeed();
