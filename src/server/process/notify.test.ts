import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { serverProgram } from "../../../test/lib/binaries.ts";
import { freePort, freePortPair, freshDir } from "../../../test/lib/processes.ts";

/** In place of systemd: starts a program, prints each message, and whether the program sent it. */
const SYSTEMD = `
import os, socket, struct, subprocess, sys
s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
s.setsockopt(socket.SOL_SOCKET, socket.SO_PASSCRED, 1)
path = os.environ["NOTIFY_SOCKET"]
s.bind("\\0" + path[1:] if path[0] == "@" else path)
s.settimeout(30)
p = subprocess.Popen(sys.argv[1:], stderr=subprocess.DEVNULL)
try:
  text, extra, _, _ = s.recvmsg(4096, 1024)
  print(text.decode(), struct.unpack("3i", extra[0][2][:12])[0] == p.pid)
finally:
  p.terminate()
  p.wait()`;

const python = spawnSync("python3", ["-c", "import sys; print(sys.executable)"]);
const skip = python.status !== 0 || process.platform !== "linux";

for (const helper of ["perl", "python3"]) {
  test(`the server itself tells systemd that it is ready (by ${helper})`, { skip }, async (t) => {
    const found = spawnSync("sh", ["-c", `command -v ${helper}`], { encoding: "utf8" });
    if (found.status !== 0) return t.skip(`needs ${helper}`);
    const dir = freshDir();
    const path = join(dir, "bin");
    mkdirSync(path);
    const program = helper === "perl" ? found.stdout.trim() : python.stdout.toString().trim();
    symlinkSync(program, join(path, helper));
    for (const command of ["flock", "readlink"]) {
      const place = execFileSync("sh", ["-c", `command -v ${command}`], { encoding: "utf8" });
      symlinkSync(place.trim(), join(path, command));
    }
    const urls = [await freePort(), await freePort()].map((port) => `http://127.0.0.1:${port}`);
    const flags = [
      [`--data-dir=${join(dir, "data")}`, `--initial-cluster=default=${urls[1]}`],
      [`--listen-client-urls=${urls[0]}`, `--advertise-client-urls=${urls[0]}`],
      [`--listen-peer-urls=${urls[1]}`, `--initial-advertise-peer-urls=${urls[1]}`],
    ].flat();
    const args = ["-c", SYSTEMD, serverProgram("quord"), ...flags];
    const socket = helper === "perl" ? join(dir, "notify") : `@quord-test-${process.pid}`;
    const env = { PATH: path, NOTIFY_SOCKET: socket };
    const said = execFileSync(python.stdout.toString().trim(), args, { env, encoding: "utf8" });
    assert.equal(said, "READY=1 True\n");
  });
}

test("a member that stands by with its data keeps systemd from restarting it", {
  skip,
}, async () => {
  const dir = freshDir();
  const file = join(dir, "members");
  const firstMessageOf = (name: string): string => {
    const flags = [`--name=${name}`, `--data-dir=${join(dir, "data")}`, `--members-file=${file}`];
    const args = ["-c", SYSTEMD, serverProgram("quord"), ...flags];
    const env = { PATH: process.env["PATH"], NOTIFY_SOCKET: join(dir, name) };
    return execFileSync("python3", args, { env, encoding: "utf8" });
  };
  writeFileSync(file, `a=http://127.0.0.1:${(await freePortPair()) + 1}\n`);
  assert.equal(firstMessageOf("a"), "READY=1 True\n");
  writeFileSync(file, `b=http://127.0.0.1:${(await freePortPair()) + 1}\n`, { flag: "a" });
  assert.match(firstMessageOf("b"), /^EXTEND_TIMEOUT_USEC=\d{15} True/);
});
