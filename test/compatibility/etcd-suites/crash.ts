/**
 * Finds the crash of a member in a test's output. etcd's tests can miss one: the other members go
 * on serving, and a test that kills or removes a member accepts any end of it.
 */

/** The two exceptions are refused starts, which some tests provoke. */
const FATAL =
  /"level":"(?:fatal|panic)"[^}]{0,200}"msg":"(?!discovery failed|listener failed)([^"]*)/;
/** process.go prints this, and sends only these two signals. A server that aborts logs nothing. */
const SIGNAL = /the server process ended: (signal: (?!killed|terminated)[\w /]*\w)/;

export function crashIn(output: string): string | undefined {
  const cause = (FATAL.exec(output) ?? SIGNAL.exec(output))?.[1];
  return cause === undefined ? undefined : `a member crashed: ${cause}`;
}
