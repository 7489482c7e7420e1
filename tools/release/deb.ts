/** The Debian package. See deb(5). dpkg-deb cannot give xz the dictionary that halves its size. */
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { QUORD_VERSION } from "../../src/common/command-line/version.ts";
import { commands, licenses, manual } from "./contents.ts";
import type { Executables } from "./executables.ts";
import type { Linux } from "./platforms.ts";
import { ownFile, run, under, writeTree } from "./system.ts";
import { BUILD_TIME, type Compression, tar, tarXz } from "./tar.ts";

/** For dpkg a tilde marks a pre-release. */
const VERSION = QUORD_VERSION.replace("-", "~");

/** The project has no mailbox. The maker of a release names one in Debian's usual variables. */
const { DEBFULLNAME, DEBEMAIL } = process.env;
const MAINTAINER = `${DEBFULLNAME || "The quord maintainers"} <${DEBEMAIL || "nobody@quord.invalid"}>`;

/** See deb-changelog(5). */
const CHANGELOG = `quord (${VERSION}) unstable; urgency=medium

  * The changes are listed in /usr/share/doc/quord/CHANGELOG.md.

 -- ${MAINTAINER}  ${new Date(BUILD_TIME * 1000).toUTCString().replace("GMT", "+0000")}
`;

/**
 * Writes the package to `out`. It installs no commands with etcd's names, which belong to Debian's
 * packages of etcd.
 */
export function writeDeb(
  out: string,
  { arch }: Linux,
  built: Executables,
  compression: Compression,
): void {
  const data = writeTree({
    ...under("usr/bin", commands(built)),
    ...under("usr/share/doc/quord", { ...licenses(built.nodeLicense), ...manual() }),
    "usr/share/doc/quord/copyright": ownFile("debian/copyright"),
    "usr/share/doc/quord/changelog.gz": gzipSync(CHANGELOG, { level: 9 }),
    "usr/share/lintian/overrides/quord": ownFile("debian/lintian-overrides"),
    "etc/default/quord": ownFile("debian/quord.default"),
    "lib/systemd/system/quord.service": ownFile("debian/quord.service"),
    "etc/quord/agent.yaml": ownFile("debian/agent.yaml"),
    "lib/systemd/system/quord-agent.service": ownFile("debian/quord-agent.service"),
    "etc/default/quord-backup": ownFile("debian/quord-backup.default"),
    "lib/systemd/system/quord-backup.service": ownFile("debian/quord-backup.service"),
  });
  const fields = [
    `Version: ${VERSION}`,
    `Maintainer: ${MAINTAINER}`,
    `Architecture: ${arch}`,
    `Installed-Size: ${Number.parseInt(run(["du", "-sk", "--apparent-size", data]), 10)}`,
  ];
  const control = writeTree({
    control: `${ownFile("debian/control")}${fields.join("\n")}\n`,
    conffiles: "/etc/default/quord\n/etc/default/quord-backup\n/etc/quord/agent.yaml\n",
    md5sums: run(["find", "lib", "usr", "-type", "f", "-exec", "md5sum", "{}", "+"], { cwd: data }),
    postinst: { program: ownFile("debian/postinst") },
    prerm: { program: ownFile("debian/prerm") },
    postrm: { program: ownFile("debian/postrm") },
  });
  const cwd = writeTree({ "debian-binary": "2.0\n" });
  tarXz(control, ".", join(cwd, "control.tar.xz"), "light");
  // The checks install a light package six times, and xz would take most of that time.
  const name = compression === "light" ? "data.tar" : "data.tar.xz";
  if (compression === "light") tar(data, ["--create", "--file", join(cwd, name), "."]);
  else tarXz(data, ".", join(cwd, name), compression);
  run(["ar", "rcD", out, "debian-binary", "control.tar.xz", name], { cwd });
}
