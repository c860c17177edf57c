/**
 * `npm run provision SUITE...` installs the packages that these test suites lack, from Debian and
 * conda-forge. It needs root and Debian 12 only if something is missing, and starts no daemon.
 */
import { mkdirSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { missingFor, REQUIREMENTS } from "./requirements.ts";

const CONDA_PREFIXES = "/opt/outbox-test-programs";
const BIN = "/usr/local/bin";

const suites = process.argv.slice(2);
if (suites.length === 0) fail(`name one or more of ${Object.keys(REQUIREMENTS).join(", ")}`);
const missing = suites.flatMap(missingFor);
const fromDebian = [...new Set(missing.flatMap(({ debian }) => debian ?? []))];
const fromCondaForge = missing.flatMap(({ condaForge }) => condaForge ?? []);

const names = [...fromDebian, ...fromCondaForge.map(({ name }) => name)].join(", ");
if (names !== "" && (process.getuid?.() !== 0 || Bun.which("apt-get") === null))
  fail(`cannot install ${names}; run it as root on Debian 12, or install them yourself`);
if (fromCondaForge.length > 0 && Bun.which("micromamba") === null)
  fail("cannot install packages from conda-forge; put micromamba on the PATH");
console.log(names === "" ? "No package is missing." : `Installing ${names}.`);

if (fromDebian.length > 0) run(["sh", join(import.meta.dir, "apt_install.sh"), ...fromDebian]);
for (const { name, version } of fromCondaForge) {
  const prefix = join(CONDA_PREFIXES, name);
  const options = ["--yes", "--always-copy", "--override-channels", "--channel=conda-forge"];
  // An installation that was interrupted has left a prefix without a link.
  rmSync(prefix, { recursive: true, force: true });
  run(["micromamba", "create", ...options, "--prefix", prefix, `${name}=${version}`]);
  mkdirSync(BIN, { recursive: true });
  rmSync(join(BIN, name), { force: true });
  symlinkSync(join(prefix, "bin", name), join(BIN, name));
}

/** Runs an installer, and shows its long output only if it fails. */
function run(command: string[]): void {
  const { success, stdout, stderr } = Bun.spawnSync(command);
  if (!success) fail(`${command.join(" ")} failed:\n${stdout.toString()}${stderr.toString()}`);
}

function fail(message: string): never {
  console.error(`provision: ${message}`);
  process.exit(1);
}
