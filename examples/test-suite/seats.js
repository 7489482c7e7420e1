// The code under test: customers hold seats for a while.
const { compare, op } = require("quord/client");

/** Holds a seat until the lease ends. Resolves to false if another customer holds it. */
async function hold(client, seat, customer, lease) {
  const key = `seats/${seat}`;
  const txn = client
    .txn()
    .if(compare.missing(key))
    .do(op.put(key, customer, { lease }));
  return (await txn.commit()).succeeded;
}

/** The customer who holds a seat; undefined if it is free. */
async function holder(client, seat) {
  return (await client.get(`seats/${seat}`))?.text;
}

module.exports = { hold, holder };
