/**
 * Makes a Debian package. It does not use Debian's tools, so every machine makes the same package.
 */
import { ar, gzip, type Member, tar } from "./archive.ts";
import { DESCRIPTION } from "./texts.ts";

export interface DebianOptions {
  readonly version: string;
  /** The processor by Debian's name, for example amd64. */
  readonly architecture: string;
  readonly program: Uint8Array;
  readonly manual: string;
  /** The licences of everything in the package. */
  readonly copyright: string;
  /** The time of its files, in epoch seconds. */
  readonly epochS: number;
}

export function debianPackage(options: DebianOptions): Uint8Array {
  const { program, manual, copyright, epochS } = options;
  const members: readonly Member[] = [
    ...directories("usr/bin", "usr/share/man/man1", "usr/share/doc/outbox"),
    { name: "usr/bin/outbox", content: program, executable: true },
    { name: "usr/share/man/man1/outbox.1.gz", content: gzip(Buffer.from(manual)) },
    { name: "usr/share/doc/outbox/copyright", content: copyright },
  ];
  const about = tar([{ name: "control", content: control(options) }], epochS);
  return ar(
    [
      { name: "debian-binary", content: "2.0\n" },
      { name: "control.tar.gz", content: gzip(about) },
      { name: "data.tar.gz", content: gzip(tar(members, epochS)) },
    ],
    epochS,
  );
}

function control({ version, architecture, program }: DebianOptions): string {
  return `Package: outbox
Version: ${version}
Architecture: ${architecture}
Maintainer: outbox contributors
Installed-Size: ${Math.ceil(program.length / 1_024)}
Depends: libc6 (>= 2.17)
Section: utils
Priority: optional
Description: ${DESCRIPTION}
 outbox commits each message to SQLite or PostgreSQL, then delivers it with
 automatic retries. It is a single executable and needs no server.
`;
}

/** Returns these directories and those above them, the outermost first. */
function directories(...paths: readonly string[]): readonly Member[] {
  const names = paths.flatMap((path) =>
    path.split("/").map((_, at, parts) => `${parts.slice(0, at + 1).join("/")}/`),
  );
  return [...new Set(names)].map((name) => ({ name, content: "" }));
}
