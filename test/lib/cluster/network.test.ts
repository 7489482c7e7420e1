import assert from "node:assert/strict";
import { test } from "node:test";
import { hasNamespaces, Network } from "./network.ts";

const skip: boolean = !hasNamespaces();

/** Makes a network of one namespace as the process `pid` would. */
function madeBy(pid: number): Network {
  const own = process.pid;
  Object.defineProperty(process, "pid", { value: pid });
  try {
    return Network.make(1);
  } finally {
    Object.defineProperty(process, "pid", { value: own });
  }
}

test("two processes that try the same subnet first get different ones", { skip }, () => {
  const networks = [madeBy(process.pid), madeBy(process.pid + 249)];
  const [first, second] = networks.map(({ namespaces }) => namespaces[0]!.address);
  for (const network of networks) network.close();
  assert.notEqual(first, second);
});
