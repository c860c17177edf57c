/** Finds the programs of the machine that the tests of the page use. Null if one is missing. */
const find = (name: string): string | null =>
  Bun.which(name, { PATH: `${process.env["PATH"]}:/usr/sbin` });

/** The keys are the names of Debian's packages. */
export const PROGRAMS = {
  chromium: find("chromium") ?? find("chromium-browser"),
  "firefox-esr": find("firefox-esr") ?? find("firefox"),
  nginx: find("nginx"),
  openssl: find("openssl"),
  "openssh-client": find("ssh"),
  "openssh-server": find("sshd"),
};

export function program(name: keyof typeof PROGRAMS): string {
  const path = PROGRAMS[name];
  if (path === null) throw new Error(`install ${name}`);
  return path;
}
