/** A machine under qemu's software emulation. It has no network card, and needs no /dev/kvm. */
import assert from "node:assert/strict";
import { type ChildProcessByStdio, spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Readable, Writable } from "node:stream";
import { endWithUs, freshDir } from "../../lib/processes.ts";
import type { Disk } from "./disk.ts";

/** The steps of one story, by what each claims. A step builds on those before it. */
export type Part = Readonly<Record<string, (guest: Guest) => Promise<void>>>;

/** These limits only turn a hang into a failure. The second one counts the guest's time. */
const ANSWER_MS_MAX = 1_800_000;
const WAIT_SECONDS_MAX = 120;

/** The second row turns off work that is slow under emulation, and that no program can see. */
const KERNEL_FLAGS = [
  "root=/dev/nvme0n1 rootwait rw console=ttyS0 quiet",
  "mitigations=off init_on_alloc=0 cryptomgr.notests",
].join(" ");

const HARDWARE = [
  ["-nodefaults", "-nic", "none", "-display", "none"],
  ["-accel", "tcg", "-cpu", "Westmere,+rdrand", "-smp", "1", "-m", "3G"],
  // The guest's clock counts its instructions, so a slow or busy host causes few time-outs in it.
  ["-icount", "shift=0"],
  // The driver of NVMe is built into the kernel, and that of virtio's disks is not.
  ["-device", "nvme,drive=disk,serial=disk"],
].flat();

/** Runs one script at a time. Its writes go into a temporary file, so guests can share a disk. */
export class Guest {
  readonly #console = join(freshDir(), "console");
  readonly #qemu: ChildProcessByStdio<Writable, Readable, null>;
  readonly #messages: AsyncGenerator<string, void>;

  private constructor({ image, kernel }: Disk) {
    const flags = [
      ["-kernel", kernel, "-append", KERNEL_FLAGS],
      ["-drive", `id=disk,if=none,format=raw,snapshot=on,file=${image}`],
      ["-serial", `file:${this.#console}`, "-serial", "stdio"],
    ].flat();
    this.#qemu = spawn("qemu-system-x86_64", [...HARDWARE, ...flags], {
      stdio: ["pipe", "pipe", "inherit"],
    });
    endWithUs(this.#qemu);
    // The next read reports that qemu has ended.
    this.#qemu.stdin.on("error", () => {});
    this.#messages = messagesOf(this.#qemu.stdout);
  }

  static async boot(disk: Disk): Promise<Guest> {
    const guest = new Guest(disk);
    assert.equal(await guest.#read(), "booted");
    return guest;
  }

  /**
   * Runs a script of bash as root in `/root`, under `set -eo pipefail`. Resolves to its standard
   * output and error without the last line break. Rejects unless the exit status is 0.
   */
  async sh(script: string): Promise<string> {
    this.#qemu.stdin.write(`${script}\0`);
    const answer = await this.#read();
    if (!answer.startsWith("0 ")) throw new Error(`${script}\nended with the status ${answer}`);
    return answer.slice(2);
  }

  /** Repeats a command until it succeeds, and resolves to the output of that run. */
  until(command: string): Promise<string> {
    return this.sh(`SECONDS=0
      until output=$({ ${command}; } 2>&1); do
        [ $SECONDS -lt ${WAIT_SECONDS_MAX} ] || { echo "$output"; exit 1; }
        sleep 2
      done
      echo "$output"`);
  }

  /** Resolves when scripts can run again. Other services may still be starting. */
  async reboot(): Promise<void> {
    // The script never ends, so that no answer races with the shutdown.
    this.#qemu.stdin.write("systemctl reboot; sleep infinity\0");
    assert.equal(await this.#read(), "booted");
  }

  [Symbol.dispose](): void {
    this.#qemu.kill("SIGKILL");
  }

  async #read(): Promise<string> {
    const timer = setTimeout(() => this.#qemu.kill("SIGKILL"), ANSWER_MS_MAX);
    const next = await this.#messages.next();
    clearTimeout(timer);
    if (!next.done) return next.value;
    throw new Error(`the guest has hung or ended:\n${readFileSync(this.#console, "utf8")}`);
  }
}

async function* messagesOf(stream: Readable): AsyncGenerator<string, void> {
  let rest = "";
  for await (const text of stream.setEncoding("utf8")) {
    const messages = `${rest}${text}`.split("\0");
    rest = messages.pop()!;
    yield* messages;
  }
}
