/** Requests that need the right to publish, and publish nothing. */
import { request } from "./http.ts";
import { escapedName, NPM_NAME } from "./npm-name.ts";
import { ociLogin, setting } from "./settings.ts";

/**
 * Rejects unless the login may push to `repository`, which begins with the registry's host. A
 * registry may grant a token with fewer rights than were asked for, so this opens the upload of a
 * blob. That upload stays empty and expires; GitHub has no request to cancel it.
 */
export async function checkPush(repository: string): Promise<void> {
  const host = setting("OCI_REGISTRY");
  const path = repository.slice(host.length + 1);
  try {
    const headers = { authorization: await pushAuthorization({ host, path }) };
    await request(`https://${host}/v2/${path}/blobs/uploads/`, { method: "POST", headers });
  } catch (error) {
    throw explained(`GITHUB_TOKEN cannot push to ${repository}`, error);
  }
}

/** A registry takes the login itself, or names a service that exchanges the login for a token. */
async function pushAuthorization({ host, path }: { host: string; path: string }): Promise<string> {
  const authorization = `Basic ${ociLogin()}`;
  const { headers } = await request(`https://${host}/v2/`, {}, 401);
  const challenge = headers.get("www-authenticate") ?? "";
  const realm = /Bearer realm="(https:[^"]+)"/.exec(challenge)?.[1];
  if (realm === undefined) return authorization;
  const url = new URL(realm);
  url.searchParams.set("service", /service="([^"]+)"/.exec(challenge)?.[1] ?? host);
  url.searchParams.set("scope", `repository:${path}:pull,push`);
  const response = await request(url.href, { headers: { authorization } });
  return `Bearer ${((await response.json()) as { token: string }).token}`;
}

/**
 * Rejects unless npm's registry exchanges this workflow's identity for a token, as `npm publish`
 * will ask it to. A publisher that may only stage versions passes, and fails at its upload.
 */
export async function checkTrustedPublisher(registry: string): Promise<void> {
  const url = new URL(setting("ACTIONS_ID_TOKEN_REQUEST_URL"));
  url.searchParams.set("audience", `npm:${new URL(registry).hostname}`);
  const authorization = `Bearer ${setting("ACTIONS_ID_TOKEN_REQUEST_TOKEN")}`;
  const response = await request(url.href, { headers: { authorization } });
  const { value: identity } = (await response.json()) as { value: string };
  const exchange = `${registry}/-/npm/v1/oidc/token/exchange/package/${escapedName(NPM_NAME)}`;
  try {
    await request(exchange, { method: "POST", headers: { authorization: `Bearer ${identity}` } });
  } catch (error) {
    const problem = `npm has not accepted this workflow as the trusted publisher of ${NPM_NAME}`;
    throw explained(problem, error);
  }
}

function explained(problem: string, cause: unknown): Error {
  const advice = 'see "Before the first release" in docs/internals/releases.md';
  return new Error(`${problem}; ${advice}\n${(cause as Error).message}`, { cause });
}
