/** Starts the browsers of the machine, so that they talk to nothing but the loopback. */
import { type Browser, launch } from "puppeteer-core";
import { program } from "./programs.ts";

/** In it, every name below `example` leads to the loopback, and no other name leads anywhere. */
export function chromium(): Promise<Browser> {
  return launch({
    executablePath: program("chromium"),
    acceptInsecureCerts: true,
    args: [
      "--disable-gpu",
      "--disable-quic",
      "--disable-component-update",
      "--no-proxy-server",
      "--host-resolver-rules=MAP *.example 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
      // Chromium does not start as root with its sandbox.
      ...(process.getuid?.() === 0 ? ["--no-sandbox"] : []),
    ],
  });
}

export function firefox(): Promise<Browser> {
  return launch({
    browser: "firefox",
    executablePath: program("firefox-esr"),
    timeout: 90_000,
    extraPrefsFirefox: { "network.dns.forceResolve": "127.0.0.1", "network.proxy.type": 0 },
  });
}
