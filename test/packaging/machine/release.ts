/** The files of the release, by their names in the guest's `/root`, and scripts that use them. */
import { QUORD_VERSION } from "../../../src/common/command-line/version.ts";
import { HOST, releaseName } from "../../../tools/release/platforms.ts";
import { RELEASES } from "../../compatibility/releases/releases.ts";

export const DEB: string = `${releaseName(HOST)}.deb`;
export const IMAGE_FILE: string = `${releaseName(HOST)}.oci.tar`;
export const IMAGE: string = `quord:v${QUORD_VERSION}`;

/** The commit from whose package the upgrade starts. */
export const LAST_RELEASE: string = RELEASES.at(-1)!;

/** These scripts do nothing if an earlier part has done their work, which is slow in the guest. */
export const NEED_PACKAGE: string = `command -v quord || dpkg --install ${DEB}`;
export const NEED_IMAGE: string = `docker image inspect ${IMAGE} || docker load --input ${IMAGE_FILE}`;
