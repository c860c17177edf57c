/**
 * Writes the texts of a release for package managers and containers, with the checksums of its
 * files.
 */
import { fileOf, type Target, TARGETS } from "./targets.ts";
import { BLANK, type Place } from "./place.ts";

export interface Release {
  readonly version: string;
  /** Null if `repository` in package.json is empty. */
  readonly place: Place | null;
  /** The SHA-256 of each file, by its name. */
  readonly sums: ReadonlyMap<string, string>;
}

export const DESCRIPTION = "Durable message queue and transactional outbox";

/** Returns `install.sh` with the address of the releases. */
export function installer(text: string, place: Place | null): string {
  const blank = "\nreleases=''\n";
  if (!text.includes(blank)) throw new Error("install.sh has no releases='' line to fill in");
  return text.replace(blank, `\nreleases='${place?.newest ?? ""}'\n`);
}

/** Returns a formula for your own Homebrew tap. */
export function formula(release: Release): string {
  const { version, place } = release;
  const source = (name: string): string =>
    `url "${place?.files ?? BLANK}/${name}"\n      sha256 "${sumOf(release, name)}"`;
  const system = (name: Target["system"]): string => {
    const choices = TARGETS.filter((target) => target.system === name && !isMusl(target)).map(
      (target) =>
        `    on_${target.processor === "x64" ? "intel" : "arm"} do\n` +
        `      ${source(fileOf(target))}\n    end`,
    );
    return `  on_${name} do\n${choices.join("\n")}\n  end`;
  };
  return (
    (place === null ? `# Replace ${BLANK} with the release URL.\n` : "") +
    `class Outbox < Formula
  desc "${DESCRIPTION}"
  homepage "${place?.page ?? BLANK}"
  version "${version}"
  license "MIT"

${system("macos")}

${system("linux")}

  resource "manual" do
    ${source("outbox.1").replaceAll("\n      ", "\n    ")}
  end

  def install
    bin.install Dir["outbox-*"].first => "outbox"
    chmod 0755, bin/"outbox"
    resource("manual").stage { man1.install "outbox.1" }
  end

  test do
    system bin/"outbox", "enqueue", "--db", testpath/"test.db", "--kind", "test", "--to", "me"
  end
end
`
  );
}

/**
 * Returns a Containerfile. It builds an image in the directory of the release. tini is the first
 * process, because commands may leave processes behind, and the first process must wait for those.
 */
export function containerFile(release: Release): string {
  const images = TARGETS.filter(({ debian }) => debian !== undefined);
  const choices = images.map(
    (target) =>
      `      ${target.debian}) file=${fileOf(target)} sum=${sumOf(release, fileOf(target))} ;; \\`,
  );
  return `# In the release directory: docker build --file Containerfile --tag outbox .
# Then: docker run --volume outbox:/home/outbox outbox
# Settings are in /home/outbox/.config/outbox, messages in /home/outbox/.local/state/outbox.
FROM debian:12-slim AS unpacked
ARG TARGETARCH=amd64
COPY ${images.map(fileOf).join(" ")} /
RUN case "$TARGETARCH" in \\
${choices.join("\n")}
      *) echo "unsupported architecture: $TARGETARCH" >&2; exit 1 ;; \\
    esac \\
 && echo "$sum  /$file" | sha256sum -c - \\
 && gzip -dc "/$file" > /outbox \\
 && chmod 755 /outbox

FROM debian:12-slim
RUN apt-get update \\
 && apt-get install -y --no-install-recommends ca-certificates curl tini \\
 && rm -rf /var/lib/apt/lists/* \\
 && useradd --create-home outbox \\
 && chmod 700 /home/outbox
COPY --from=unpacked /outbox /usr/local/bin/outbox
USER outbox
WORKDIR /home/outbox
VOLUME /home/outbox
ENTRYPOINT ["tini", "--", "outbox"]
CMD ["run"]
`;
}

function isMusl({ name }: Target): boolean {
  return name.endsWith("-musl");
}

function sumOf({ sums }: Release, name: string): string {
  const sum = sums.get(name);
  if (sum === undefined) throw new Error(`the release has no ${name}`);
  return sum;
}
