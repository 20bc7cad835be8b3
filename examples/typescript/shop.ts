// A small shop. README.md creates its three buckets. Each write here may be repeated after a lost answer.

import { setTimeout as sleep } from "node:timers/promises";
import { jsonOf, textOf, type Nodes, type Schemas } from "./nodes.js";

/** The amount of each product. */
export type Cart = Record<string, number>;
export type Order = { id: string; customer: string; placed: string; items: Cart; cartContext?: string };
/** Returns undefined for a value that has the new format already. */
export type Migration<Old, New> = (old: Old) => Promise<New | undefined>;

/** Returns an empty list for a record that is no order. */
function orderIn(record: { key: Schemas["Bytes"]; values: Schemas["Value"][] }): Order[] {
  const order = textOf(record.key).startsWith("order ") ? jsonOf<Order>(record) : undefined;
  return order ? [order] : [];
}

export class Shop {
  constructor(private readonly nodes: Nodes) {}

  /** Returns false if another customer has the address. The address is a key, so it is unique. */
  async register(customer: string, mail: string): Promise<boolean> {
    const { applied, records } = await this.nodes.transact("shop", [
      { op: "put", key: `mail ${mail.toLowerCase()}`, value: customer, if: { present: false } },
    ]);
    return applied || records[0]?.value === customer;
  }

  /** Gives a new product its first stock. A bound needs the number in a record of its own. */
  async addProduct(product: string, stock: number): Promise<void> {
    await this.nodes.transact("shop", [
      { op: "put", key: `stock ${product}`, value: String(stock), if: { present: false } },
    ]);
  }

  /** A cart is a map that merges, so two devices can fill it at once. README.md names the risk of a late attempt. */
  async setInCart(customer: string, product: string, amount: number): Promise<void> {
    await this.nodes.run("carts", {
      op: "change",
      key: customer,
      operations: [{ op: "set_field", field: product, value: String(amount) }],
    });
  }

  async cart(customer: string): Promise<{ items: Cart; context?: string }> {
    const { record } = await this.nodes.run("carts", { op: "get", key: customer });
    const fields = record?.values[0]?.type === "map" ? record.values[0].fields : [];
    const pairs = fields.map(({ field, value }) => [textOf(field), Number(textOf(value))] as const);
    return { items: Object.fromEntries(pairs.filter(([, amount]) => amount > 0)), context: record?.context };
  }

  /** Takes the stock and stores the order in one transaction. The same `id` never orders twice. */
  async checkOut(customer: string, id: string): Promise<"placed" | "sold out" | "empty"> {
    const { items, context } = await this.cart(customer);
    const key = `order ${JSON.stringify([customer, id])}`;
    const takes = Object.entries(items).map(([product, amount]): Schemas["Step"] => (
      { op: "add", key: `stock ${product}`, amount: -amount, if: { at_least: amount } }));
    if (takes.length === 0) {
      const { records } = await this.nodes.transact("shop", [{ op: "read", key }]);
      return records[0]?.present ? "placed" : "empty";
    }
    const order: Order = { id, customer, placed: new Date().toISOString(), items, cartContext: context };
    const { applied, failed, records } = await this.nodes.transact("shop", [
      { op: "put", key, value: JSON.stringify(order), if: { present: false } },
      ...takes,
    ]);
    if (!applied && failed !== 0) return "sold out";
    // If the order exists, an earlier attempt has placed it.
    const placed = applied ? order : (JSON.parse(textOf(records[0]?.value ?? "")) as Order);
    // With the context, a product that was added since the order stays in the cart.
    await this.nodes.run("carts", {
      op: "change",
      key: customer,
      context: placed.cartContext,
      operations: Object.keys(placed.items).map((field) => ({ op: "remove_field", field })),
    });
    return "placed";
  }

  /** Returns the newest orders first. It has every order that was placed before the call. */
  async ordersOf(customer: string): Promise<Order[]> {
    const orders: Order[] = [];
    let cursor: string | undefined;
    do {
      const page = (await this.nodes.call((client) =>
        client.POST("/v1/buckets/{bucket}/indexes/{index}", {
          params: { path: { bucket: "shop", index: "by_customer" }, query: { descending: true, cursor } },
          body: { equal: [customer] },
        }),
      )) as Schemas["Page"];
      orders.push(...page.records.flatMap(orderIn));
      cursor = page.cursor ?? undefined;
    } while (cursor);
    return orders;
  }

  /** Yields all orders, and then each new one. An order may come again. Keep `cursor` to resume. */
  async *watchOrders(signal: AbortSignal, from?: string): AsyncGenerator<{ orders: Order[]; cursor: string }> {
    for await (const { events, cursor } of this.nodes.feed("shop", signal, from)) {
      yield { orders: events.flatMap((event) => (event.kind === "record" ? orderIn(event) : [])), cursor };
    }
  }

  /** Changes the description of each product, while others go on writing. */
  async migrateProducts<Old, New>(change: Migration<Old, New>): Promise<void> {
    let cursor: string | undefined;
    do {
      const page = (await this.nodes.call((client) =>
        client.GET("/v1/buckets/{bucket}/keys", { params: { path: { bucket: "products" }, query: { cursor } } }),
      )) as Schemas["Page"];
      for (const record of page.records) await this.migrate(record, change);
      cursor = page.cursor ?? undefined;
    } while (cursor);
  }

  private async migrate<Old, New>(record: Schemas["Record"], change: Migration<Old, New>, tries = 1): Promise<void> {
    const old = jsonOf<Old>(record);
    const changed = old && (await change(old));
    if (!changed) return;
    const { key, sort_key, context } = record;
    const { written } = await this.nodes.run("products", {
      op: "put",
      key,
      sort_key,
      value: JSON.stringify(changed),
      expires_ms: record.values[0]?.expires_ms,
      // The write is refused if somebody has changed or deleted the product since the read.
      context,
      precheck: "unchanged",
    });
    if (written) return;
    if (tries === 20) throw new Error(`the product ${textOf(key)} keeps changing`);
    await sleep(10 * tries);
    const { record: newer } = await this.nodes.run("products", { op: "get", key, sort_key });
    if (newer) await this.migrate(newer, change, tries + 1);
  }
}
