/** The clients that share a member. Each has one connection and a prefix of its own. */
import { Wire } from "../../../../bench/lib/wire.ts";
import { Auth } from "../../../lib/api.ts";
import { Permission_Type } from "../../../lib/gen/authpb/auth_pb.ts";
import { Client } from "../../../lib/grpc.ts";
import { MEMBER } from "../fixture.ts";
import type { Release } from "../releases.ts";

export interface Tenant {
  readonly wire: Wire;
  readonly prefix: string;
}

export interface Clients {
  readonly name: string;
  /** The first release that can have such clients. */
  readonly since: Release;
  /** Prepares the empty member on the default port, and connects to it. */
  connect(): Promise<Tenant[]>;
}

export const CLIENTS: readonly Clients[] = [
  { name: "one user", since: "349ef9c", connect: () => connectUsers(1) },
  { name: "two users", since: "349ef9c", connect: () => connectUsers(2) },
  { name: "ten users", since: "349ef9c", connect: () => connectUsers(10) },
  { name: "two hosts", since: "a6b5825", connect: () => Promise.all([1, 2].map(connectHost)) },
];

async function connectHost(n: number): Promise<Tenant> {
  return { wire: await Wire.connect(MEMBER, `127.0.0.${n}`), prefix: `team${n}/` };
}

/** These users lack the role root. */
async function connectUsers(count: number): Promise<Tenant[]> {
  const names = Array.from({ length: count }, (_, n) => `team${n}`);
  const client = new Client(MEMBER);
  try {
    for (const name of ["root", ...names]) await addUser(client, name);
    await client.call(Auth.method.authEnable, {});
    return await Promise.all(names.map((name) => signIn(client, name)));
  } finally {
    client.close();
  }
}

async function addUser(client: Client, name: string): Promise<void> {
  const [key, rangeEnd] = [Buffer.from(`${name}/`), Buffer.from(`${name}0`)];
  const perm = { permType: Permission_Type.READWRITE, key, rangeEnd };
  await client.call(Auth.method.roleAdd, { name });
  await client.call(Auth.method.roleGrantPermission, { name, perm });
  await client.call(Auth.method.userAdd, { name, password: name });
  await client.call(Auth.method.userGrantRole, { user: name, role: name });
}

async function signIn(client: Client, name: string): Promise<Tenant> {
  const { token } = await client.call(Auth.method.authenticate, { name, password: name });
  const wire = await Wire.connect(MEMBER);
  wire.metadata = new Map([["token", token]]);
  return { wire, prefix: `${name}/` };
}
