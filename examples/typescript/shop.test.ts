// Runs the shop on a local cluster of its own, and kills a node on the way.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { jsonOf, Nodes } from "./nodes.js";
import { Shop } from "./shop.js";

type Local = { nodes: { addresses: { http: string; admin: string } }[] };
type Product = { price?: string; cents?: number };

const folder = mkdtempSync(join(tmpdir(), "coterie-shop-"));

async function admin(words: string, ...more: string[]): Promise<string> {
  return (await promisify(execFile)("cluster-admin", [...words.split(" "), ...more])).stdout;
}

const local = (words: string) => admin(`local ${words}`, "--directory", join(folder, "nodes"));

async function start(): Promise<Nodes> {
  const { nodes } = JSON.parse(await local("start --free-ports --json")) as Local;
  for (const words of [
    "bucket create shop --kind linearizable --feed 1h",
    "bucket create carts --resolver merge",
    "bucket create products --resolver lww",
    "index create shop by_customer --field customer --field placed:time --wait",
  ]) {
    await admin(words, "--node", nodes[0]?.addresses.admin ?? "");
  }
  return new Nodes(nodes.map(({ addresses }) => `http://${addresses.http}`));
}

async function sellWhileNodeDies(shop: Shop, nodes: Nodes): Promise<void> {
  const [stock, buyers] = [120, Array.from({ length: 12 }, (_, at) => `buyer${at}`)];
  await shop.addProduct("tea", stock);
  const stop = new AbortController();
  const shown = new Set<string>();
  let cursor: string | undefined;
  const watching = (async () => {
    for await (const page of shop.watchOrders(stop.signal)) {
      for (const { id } of page.orders) shown.add(id);
      cursor = page.cursor;
      if (shown.size === stock) break;
    }
  })();

  const placed: string[] = [];
  let killing: Promise<unknown> | undefined;
  const buying = Promise.all(buyers.map(async (buyer) => {
    for (const own: string[] = []; ; ) {
      const id = `${buyer}-${own.length}`;
      await shop.setInCart(buyer, "tea", 1);
      if ((await shop.checkOut(buyer, id)) === "sold out") return;
      own.push(id);
      if (placed.push(id) === stock / 4) killing = local("kill 1");
      if (placed.length > stock / 2) await killing;
      assert.deepEqual((await shop.ordersOf(buyer)).map((order) => order.id).sort(), [...own].sort());
    }
  }));
  await Promise.all([buying, watching]).finally(() => stop.abort());
  assert.deepEqual([...shown].sort(), placed.sort());
  const { records } = await nodes.transact("shop", [{ op: "read", key: "stock tea" }]);
  assert.equal(records[0]?.value, "0");

  // A view that starts again at its cursor gets the order that it has missed.
  await shop.addProduct("jam", 1);
  await shop.setInCart("ann", "jam", 1);
  assert.deepEqual([await shop.checkOut("ann", "late"), await shop.checkOut("ann", "late")], ["placed", "placed"]);
  await shop.setInCart("ann", "jam", 2);
  await shop.checkOut("ann", "late");
  assert.deepEqual((await shop.cart("ann")).items, { jam: 2 });
  let repeated = 0;
  for await (const { orders } of shop.watchOrders(new AbortController().signal, cursor)) {
    if (orders.some(({ id }) => id === "late")) break;
    repeated += orders.length;
  }
  assert.ok(repeated < stock);
  await assert.rejects(shop.watchOrders(new AbortController().signal, "no cursor").next(), /cursor/);
}

async function migrateBesideWriters(shop: Shop, nodes: Nodes): Promise<void> {
  const put = (key: string, price: string) => nodes.run("products", { op: "put", key, value: JSON.stringify({ price }) });
  await Promise.all([put("tea", "2.50"), put("jam", "3.00"), put("gone", "9.00")]);
  await shop.migrateProducts<Product, Product>(async ({ price }) => {
    if (price === "3.00") await put("jam", "3.20");
    if (price === "9.00") await nodes.run("products", { op: "delete", key: "gone" });
    return price === undefined ? undefined : { cents: Math.round(100 * Number(price)) };
  });
  const found = [];
  for (const key of ["tea", "jam", "gone"]) {
    const { record } = await nodes.run("products", { op: "get", key });
    found.push(record && jsonOf<Product>(record)?.cents);
  }
  assert.deepEqual(found, [250, 320, undefined]);
}

test("the shop", { timeout: 240_000 }, async (context) => {
  context.after(() => local("delete").finally(() => rmSync(folder, { recursive: true })));
  const nodes = await start();
  const shop = new Shop(nodes);

  await context.test("an address belongs to one customer", async () => {
    const won = await Promise.all(["a", "b", "c", "d"].map((name) => shop.register(name, "x@example.org")));
    assert.equal(won.filter(Boolean).length, 1);
  });
  await context.test("a cart keeps what two devices add", async () => {
    await Promise.all([shop.setInCart("eve", "tea", 2), shop.setInCart("eve", "jam", 1)]);
    assert.deepEqual((await shop.cart("eve")).items, { tea: 2, jam: 1 });
  });
  await context.test("each item is sold once and shown, while a node dies", () => sellWhileNodeDies(shop, nodes));
  await context.test("a migration undoes no write and no delete", () => migrateBesideWriters(shop, nodes));
});
