/** What a release writes as text. `npm run test:release` tries each with the tool that reads it. */
import { describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parseAllDocuments } from "yaml";
import { entryOf } from "../../../../scripts/release/changelog.ts";
import {
  bundledPackages,
  licences,
  packageLicences,
} from "../../../../scripts/release/licences.ts";
import { manual } from "../../../../scripts/release/manual.ts";
import { BLANK, placeOf } from "../../../../scripts/release/place.ts";
import { fileOf, TARGETS } from "../../../../scripts/release/targets.ts";
import { containerFile, formula, installer } from "../../../../scripts/release/texts.ts";
import { textOf } from "../../../docs/pages.ts";
import { COMMANDS } from "../../../fixtures/cli/commands.ts";

const names = [...TARGETS.map(fileOf), "outbox.1"];
const sums = new Map(names.map((name, at) => [name, String(at).repeat(64)]));
const script = readFileSync(
  join(import.meta.dir, "../../../../scripts/release/install.sh"),
  "utf8",
);

test("the manual has every command with its flags, and no text line that man would take for a macro", () => {
  const lines = manual("1.2.3", "2026-12-24").split("\n");
  const page = lines.join("\n").replaceAll("\\-", "-");
  expect(lines[0]).toBe('.TH OUTBOX 1 "2026-12-24" "outbox 1.2.3" "User Commands"');
  for (const { usage, flags } of COMMANDS) {
    expect(page).toContain(`.SS "outbox ${usage}"`);
    for (const name of Object.keys(flags)) expect(page).toContain(`.B "--${name}`);
  }
  const requests = lines.filter((line) => line.startsWith(".") || line.startsWith("'"));
  expect(requests.filter((line) => !/^\.(?:TH|SH|SS|TP|PP|EX|EE|B|I)\b/.test(line))).toEqual([
    ".nr HY 0",
    ".nh",
  ]);
});

test("the licences name every bundled package, and JavaScriptCore", async () => {
  const text = await licences();
  expect(await bundledPackages()).toEqual([
    "@valibot/to-json-schema",
    "citty",
    "consola",
    "croner",
    "preact",
    "valibot",
    "yaml",
  ]);
  for (const name of ["citty\n", "yaml\n", "GNU LIBRARY GENERAL PUBLIC LICENSE", "WebKit"])
    expect(text).toContain(name);
});

test("a build without Bun has the licences of only its own packages", async () => {
  const text = await packageLicences("src/settings/schema.ts");
  expect(text).toMatch(/^valibot\n\nMIT License/m);
  expect(text).not.toMatch(/preact|WebKit/);
  expect(await packageLicences("src/core/errors.ts")).toBeNull();
});

describe("CHANGELOG.md", () => {
  const changelog =
    "# Changelog\n\n## [Unreleased]\n\n- a\n\n## [1.1.0] - 2026-12-24\n\n### Added\n\n- b\n\n## [1.0.0] - unreleased\n\n- c\n";
  test("has an entry for a version only once that entry is dated", () => {
    expect(entryOf(changelog, "1.1.0")).toEqual({ date: "2026-12-24", text: "### Added\n\n- b" });
    expect(entryOf(changelog, "1.0.0")).toBeNull();
    expect(entryOf(changelog, "1.1")).toBeNull();
  });

  const linked =
    "[a](docs/upgrading.md#rolling-back), [c](#100), [d](https://d.example/e) and `f[0](g)`";
  const withLinks = `## [1.1.0] - 2026-12-24\n\n${linked}\n`;
  test("links an entry to the files of its release, because its notes stand alone", () => {
    const files = "https://github.com/me/outbox/blob/v1.1.0";
    expect(entryOf(withLinks, "1.1.0", "me/outbox")?.text).toBe(
      `[a](${files}/docs/upgrading.md#rolling-back), [c](${files}/CHANGELOG.md#100), [d](https://d.example/e) and \`f[0](g)\``,
    );
  });

  test("keeps the links of an entry as they are if there is no repository", () => {
    expect(entryOf(withLinks, "1.1.0", "")?.text).toBe(linked);
  });

  test("begins each released entry with its gains, and links it to its upgrade steps", () => {
    const text = textOf("CHANGELOG.md");
    const released = [...text.matchAll(/^## \[(.+)\] - \d/gm)].map(([, name = ""]) => name);
    expect(released).toContain("0.1.0");
    for (const name of released) {
      const notes = entryOf(text, name, "")?.text;
      expect(notes).toMatch(/^[^#-]/);
      expect(notes).toContain(`](docs/reference/upgrading.md#${name.replaceAll(".", "")})`);
    }
  });
});

test.each([
  "me/outbox",
  "github:me/outbox",
  "https://github.com/me/outbox",
  "git+https://github.com/me/outbox.git",
])("releases of %s are hosted on GitHub", (repository) => {
  expect(placeOf(repository, "1.2.3")).toEqual({
    page: "https://github.com/me/outbox",
    files: "https://github.com/me/outbox/releases/download/v1.2.3",
    newest: "https://github.com/me/outbox/releases/latest/download",
  });
});

test("a repository outside GitHub is refused, and an empty one means none", () => {
  expect(() => placeOf("https://example.com/me/outbox", "1.2.3")).toThrow(
    "no repository on GitHub",
  );
  expect(placeOf("", "1.2.3")).toBeNull();
});

test("the texts name the release URL and the checksum of each file", () => {
  const release = { version: "1.2.3", place: placeOf("me/outbox", "1.2.3"), sums };
  expect(installer(script, release.place)).toContain(
    "\nreleases='https://github.com/me/outbox/releases/latest/download'\n",
  );
  const text = formula(release);
  expect(text).not.toContain(BLANK);
  for (const { name, system } of TARGETS.filter((target) => !target.name.includes("musl"))) {
    const file = `outbox-${name}.gz`;
    expect({
      system,
      there: text.includes(`/v1.2.3/${file}"\n      sha256 "${sums.get(file)}"`),
    }).toEqual({ system, there: true });
  }
  expect(containerFile(release)).toContain(`file=outbox-linux-x64.gz sum=${"0".repeat(64)} ;;`);
});

test("the Kubernetes manifest starts a runner under the image's tini", () => {
  const image = containerFile({ version: "1.2.3", place: null, sums });
  const entrypoint = JSON.parse(/^ENTRYPOINT (.+)$/m.exec(image)?.[1] ?? "");
  const [, deployment] = parseAllDocuments(textOf("docs/kubernetes.yaml"));
  const [container] = deployment.toJS().spec.template.spec.containers;

  // Kubernetes replaces the entrypoint with `command`, and appends `args`.
  const { command = entrypoint, args = [] } = container;
  expect([...command, ...args].join(" ")).toBe("tini -- outbox run --listen 0.0.0.0:9464");
});

test("without a release URL install.sh is unchanged, and the formula has a named placeholder", () => {
  const release = { version: "1.2.3", place: null, sums };
  expect(installer(script, null)).toBe(script);
  expect(formula(release).split("\n")[0]).toMatch(new RegExp(`^# .*${BLANK}`));
});
