/**
 * Signs a Mach-O executable ad hoc, as `codesign --sign -` does: with the hashes of its pages, and
 * without a certificate. macOS on arm64 runs nothing unsigned. The names are those of Apple's
 * headers loader.h and cs_blobs.h.
 */
import { createHash } from "node:crypto";
import { padded, read64, roundUp, write64 } from "./binary.ts";

const MH_MAGIC_64 = 0xfeedfacf;
const LC_SEGMENT_64 = 0x19;
const LC_CODE_SIGNATURE = 0x1d;
const HEADER = { ncmds: 16, sizeofcmds: 20, bytes: 32 };
const SEGMENT = { segname: 8, vmsize: 32, fileoff: 40, filesize: 48 };
const SIGNATURE_COMMAND_BYTES = 16;
const SUPER_BLOB_BYTES = 20;
const DIRECTORY_BYTES = 88;
const HASH_BYTES = 32;
const HASHED_PAGE_BYTES = 4096;
const MEMORY_PAGE_BYTES = 16_384;

/** Returns a signed copy. Throws if the file is signed already, or its header has no space left. */
export function signAdHoc(unsigned: Buffer, identifier: string): Buffer {
  const code = padded(unsigned, 16);
  const commands = loadCommands(code);
  if (commands.some((command) => command.readUInt32LE() === LC_CODE_SIGNATURE)) {
    throw new Error("the Mach-O file is signed already");
  }
  const pages = Math.ceil(code.length / HASHED_PAGE_BYTES);
  const head = signatureHead(identifier, code.length, pages, segment(commands, "__TEXT"));
  const size = roundUp(head.length + pages * HASH_BYTES, 16);
  // The header is part of the first page, so it must be complete before the pages are hashed.
  addSignatureCommand(code, size);
  const linkEdit = segment(commands, "__LINKEDIT");
  const linkEditBytes = code.length + size - read64(linkEdit, SEGMENT.fileoff);
  write64(linkEdit, SEGMENT.filesize, linkEditBytes);
  write64(linkEdit, SEGMENT.vmsize, roundUp(linkEditBytes, MEMORY_PAGE_BYTES));
  const hashes = Array.from({ length: pages }, (_, i) => {
    const page = code.subarray(i * HASHED_PAGE_BYTES, (i + 1) * HASHED_PAGE_BYTES);
    return createHash("sha256").update(page).digest();
  });
  return Buffer.concat([code, head, ...hashes], code.length + size);
}

function loadCommands(file: Buffer): Buffer[] {
  if (file.readUInt32LE() !== MH_MAGIC_64) throw new Error("not a 64-bit Mach-O file");
  let at = HEADER.bytes;
  return Array.from({ length: file.readUInt32LE(HEADER.ncmds) }, () =>
    file.subarray(at, (at += file.readUInt32LE(at + 4))),
  );
}

function segment(commands: readonly Buffer[], name: string): Buffer {
  const found = commands.find(
    (one) => one.readUInt32LE() === LC_SEGMENT_64 && one.indexOf(`${name}\0`) === SEGMENT.segname,
  );
  if (found === undefined) throw new Error(`the Mach-O file has no segment ${name}`);
  return found;
}

function addSignatureCommand(code: Buffer, signatureBytes: number): void {
  const used = code.readUInt32LE(HEADER.sizeofcmds);
  const command = code.subarray(HEADER.bytes + used).subarray(0, SIGNATURE_COMMAND_BYTES);
  if (command.some((byte) => byte !== 0)) throw new Error("no room for another load command");
  const fields = [LC_CODE_SIGNATURE, command.length, code.length, signatureBytes];
  fields.forEach((value, i) => command.writeUInt32LE(value, 4 * i));
  code.writeUInt32LE(code.readUInt32LE(HEADER.ncmds) + 1, HEADER.ncmds);
  code.writeUInt32LE(used + command.length, HEADER.sizeofcmds);
}

/** A super blob with one code directory, up to the hashes. */
function signatureHead(identifier: string, codeBytes: number, pages: number, text: Buffer): Buffer {
  const name = Buffer.from(`${identifier}\0`);
  const hashOffset = DIRECTORY_BYTES + name.length;
  const length = hashOffset + pages * HASH_BYTES;
  const words = [
    [0xfade0cc0, SUPER_BLOB_BYTES + length, 1], // CSMAGIC_EMBEDDED_SIGNATURE, length, count
    [0, SUPER_BLOB_BYTES], // CSSLOT_CODEDIRECTORY, offset
    [0xfade0c02, length, 0x20400, 2], // CSMAGIC_CODEDIRECTORY, length, version, CS_ADHOC
    [hashOffset, DIRECTORY_BYTES], // hashOffset, identOffset
    [0, pages, codeBytes], // nSpecialSlots, nCodeSlots, codeLimit
    [0x20_02_00_0c], // hashSize, CS_HASHTYPE_SHA256, platform, log2 of the page size
    [0, 0, 0, 0, 0, 0], // spare2, scatterOffset, teamOffset, spare3, codeLimit64
    [0, read64(text, SEGMENT.fileoff)], // execSegBase
    [0, read64(text, SEGMENT.filesize)], // execSegLimit
    [0, 1], // execSegFlags: CS_EXECSEG_MAIN_BINARY
  ].flat();
  const head = Buffer.alloc(4 * words.length);
  words.forEach((value, i) => head.writeUInt32BE(value, 4 * i));
  return Buffer.concat([head, name]);
}
