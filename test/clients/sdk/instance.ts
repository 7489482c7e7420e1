/** A process that registers one instance: `node instance.ts ENDPOINTS SERVICE ADDRESS TTL`. */
import { connect, register } from "../../../src/client/sdk/index.ts";

const [endpoints = "", service = "", address = "", ttl] = process.argv.slice(2);
await register(connect({ endpoints }), service, address, { ttl: Number(ttl) });
