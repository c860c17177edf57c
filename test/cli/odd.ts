/**
 * Makes a workstation whose program, settings and database lie in a directory with an odd name. The
 * name has every character that is special to a shell, cron, systemd or launchd.
 */
import { mkdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { BINARY, type TestHome } from "../support/home.ts";
import { Workstation } from "../support/workstation.ts";

export const ODD = `a b%c'd"e$HOME\\f\\\\g\\%h;i&j<k>é #l%%`;

export function odd(): Workstation {
  const place = new Workstation();
  const directory = place.file(ODD);
  mkdirSync(directory, { mode: 0o700 });
  symlinkSync(BINARY, join(directory, "outbox"));
  return place;
}

/** Returns the flags that name the files of the workstation. */
export function given(place: TestHome): readonly [string, string, string, string] {
  const directory = join(place.home, ODD);
  return ["--config", join(directory, "settings.yaml"), "--db", join(directory, "o.db")];
}

/** Returns what `outbox service` prints for the workstation. */
export async function textFor(place: TestHome, manager: string): Promise<string> {
  const env = { PATH: `${join(place.home, ODD)}:/usr/bin:bin::/usr/bin` };
  return `${await place.run(["service", manager, ...given(place)], { stdout: /./ }, { env })}\n`;
}
