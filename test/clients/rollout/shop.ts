/** The Spring Boot program in the folder `shop`. */
import { cpSync } from "node:fs";
import { join } from "node:path";
import { freshDir } from "../../lib/processes.ts";
import { librariesOf } from "../applications/java.ts";

/** Compiles a copy of the program, and returns its class path. */
export async function buildShop(): Promise<string> {
  const folder = freshDir();
  cpSync(join(import.meta.dirname, "shop"), folder, { recursive: true });
  return `${join(folder, "target/classes")}:${await librariesOf(folder, "compile")}`;
}
