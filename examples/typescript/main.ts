// A short tour of the shop. README.md says how to run it.

import { Nodes } from "./nodes.js";
import { Shop } from "./shop.js";

const urls = process.argv.slice(2);
const shop = new Shop(new Nodes(urls.length > 0 ? urls : ["http://localhost:8098"]));

console.log(`Ann registers: ${await shop.register("ann", "ann@example.org")}`);
console.log(`Bob wants her address: ${await shop.register("bob", "Ann@Example.org")}`);

await shop.addProduct("tea", 3);
await shop.addProduct("jam", 10);
await Promise.all([shop.setInCart("ann", "tea", 2), shop.setInCart("ann", "jam", 1)]);
await shop.setInCart("bob", "tea", 2);
console.log(`Ann's order: ${await shop.checkOut("ann", "1001")}`);
console.log(`Bob's order: ${await shop.checkOut("bob", "1002")}`);
for (const { id, items } of await shop.ordersOf("ann")) console.log(`${id}: ${JSON.stringify(items)}`);
