import assert from "node:assert/strict";
import { test } from "node:test";
import { type Kind, type Model, search, type Story } from "./search.ts";

/** Each edge is two letters, and its own event. The search begins at a, and x is a violation. */
function graph(edges: Readonly<Record<string, readonly Kind[]>>): Model<string> {
  return {
    first: "a",
    keyOf: (state) => state,
    stepsFrom: (from) =>
      Object.entries(edges)
        .filter(([text]) => text.startsWith(from))
        .map(([text, costs]) => {
          const violation = text.endsWith("x") ? "x" : undefined;
          return { state: text[1]!, text, costs, events: [text], violation };
        }),
  };
}

const ONE_CRASH: Story = { name: "", budget: { crashes: 1 }, shows: [] };

test("a search visits each state that its budget reaches, and no other", async () => {
  const model = graph({ ab: [], ba: [], bc: ["crashes"], cx: ["crashes"], ax: ["puts"] });
  const { verdict, states } = await search(model, ONE_CRASH);
  assert.deepEqual([verdict.kind, states], ["holds", 3]);
});

test("the trace to a violation is the shortest one", async () => {
  const { verdict } = await search(graph({ ab: [], bc: [], cx: [], ad: [], dx: [] }), ONE_CRASH);
  assert.deepEqual(verdict, { kind: "violated", violation: "x", trace: ["ad", "dx"] });
});

test("a state is visited again if a longer trace reaches it with fewer faults", async () => {
  const model = graph({ ac: ["crashes"], ab: [], bc: [], cx: ["crashes"] });
  const { verdict } = await search(model, ONE_CRASH);
  assert.deepEqual(verdict, { kind: "violated", violation: "x", trace: ["ab", "bc", "cx"] });
});

test("a key is visited again with a state that the earlier ones do not cover", async () => {
  const model: Model<string> = {
    ...graph({ ab: [], aB: [], Bx: [] }),
    keyOf: (state) => state.toLowerCase(),
    isCovered: (state, others) => others.includes(state),
  };
  const { verdict } = await search(model, ONE_CRASH);
  assert.deepEqual(verdict, { kind: "violated", violation: "x", trace: ["aB", "Bx"] });
});

test("a search that is cut short is no pass", async () => {
  const { verdict } = await search(graph({ ab: ["crashes"], bc: [], cd: [] }), ONE_CRASH, 2);
  assert.equal(verdict.kind, "unfinished");
});

test("a story whose faults or events never occur is no pass", async () => {
  const story = { ...ONE_CRASH, shows: ["ab", "bc"] };
  const { verdict } = await search(graph({ ab: [], bc: ["puts"] }), story);
  assert.deepEqual(verdict, { kind: "vacuous", missing: ["bc", "crashes"] });
});
