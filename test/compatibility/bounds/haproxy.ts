import { spawn } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { endWithUs, freePort, freshDir } from "../../lib/processes.ts";
import { needProgram } from "../../lib/system-programs.ts";

/** Starts HAProxy with HTTP/2 on both sides, and returns the port on which it will listen. */
export async function haproxyTo(serverPort: number, stops: AsyncDisposableStack): Promise<number> {
  const [port, file] = [await freePort(), join(freshDir(), "haproxy.cfg")];
  writeFileSync(
    file,
    `global
  maxconn 200
listen store
  mode http
  timeout connect 1m
  timeout client 1h
  timeout server 1h
  bind 127.0.0.1:${port} proto h2
  server member 127.0.0.1:${serverPort} proto h2
`,
  );
  const child = spawn(needProgram("haproxy"), ["-db", "-f", file], { stdio: "ignore" });
  endWithUs(child);
  stops.defer(() => void child.kill());
  return port;
}
