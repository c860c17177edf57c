/** A tab that shows the page, and records what the browser asks for and complains about. */
import type { Browser, Page } from "puppeteer-core";

export const WIDTHS = [360, 768, 1440];
export const SCHEMES = ["light", "dark"] as const;

export class Tab implements AsyncDisposable {
  readonly page: Page;
  /** The lines of the console, uncaught errors, and calls of `alert`. */
  readonly complaints: string[] = [];
  readonly requests: string[] = [];

  constructor(page: Page) {
    this.page = page;
    page.on("console", (line) => this.complaints.push(line.text()));
    page.on("pageerror", (error) => this.complaints.push(String(error)));
    page.on("request", (request) => this.requests.push(request.url()));
    page.on("dialog", (dialog) => {
      this.complaints.push(`alert: ${dialog.message()}`);
      void dialog.dismiss();
    });
  }

  static async open(browser: Pick<Browser, "newPage">, address: string): Promise<Tab> {
    const tab = new Tab(await browser.newPage());
    await tab.resize(1440);
    await tab.go(address);
    return tab;
  }

  async go(address: string): Promise<void> {
    await this.page.goto(address);
    await this.loaded();
  }

  async loaded(): Promise<void> {
    await this.page.waitForSelector("main[aria-busy=false] h1");
  }

  async resize(width: number): Promise<void> {
    await this.page.setViewport({ width, height: 900 });
    await this.painted();
  }

  async painted(): Promise<void> {
    await this.page.evaluate(async () => {
      await new Promise(requestAnimationFrame);
      await new Promise(requestAnimationFrame);
    });
  }

  prefer(scheme: (typeof SCHEMES)[number]): Promise<void> {
    return this.page.emulateMediaFeatures([{ name: "prefers-color-scheme", value: scheme }]);
  }

  /** Returns what a person reads in these elements, with single spaces. */
  text(selector = "main"): Promise<string> {
    return this.page.evaluate((selector) => {
      const all = [...document.querySelectorAll<HTMLElement>(selector)];
      return all.map((each) => each.innerText.replace(/\s+/g, " ").trim()).join("\n");
    }, selector);
  }

  /** Waits for a text. If it does not come, the error says what is there instead. */
  async shows(wanted: string | RegExp, selector = "main"): Promise<void> {
    let text = "";
    for (let look = 0; look < 300; look += 1) {
      text = await this.text(selector);
      if (typeof wanted === "string" ? text.includes(wanted) : wanted.test(text)) return;
      await Bun.sleep(50);
    }
    throw new Error(`${selector} does not show ${wanted}, but: ${text}`);
  }

  /** Clicks the first link or button whose text matches. */
  async click(label: RegExp, within = "main"): Promise<void> {
    const selector = `${within} :is(a, button)`;
    await this.shows(new RegExp(label, "m"), selector);
    const at = (await this.text(selector)).split("\n").findIndex((text) => label.test(text));
    await (await this.page.$$(selector))[at]?.click();
    await this.painted();
    await this.loaded();
  }

  /** Opens the items of the overview that need no attention. */
  async showOtherItems(): Promise<void> {
    await this.page.locator(".other-items:not([open]) > summary").click();
  }

  /** Opens the other options of every problem. */
  async unfold(): Promise<void> {
    for (const summary of await this.page.$$(".problems details:not([open]) summary"))
      await summary.click();
  }

  /** Opens the dialog of a button, and waits until it says what would change. */
  async ask(label: RegExp): Promise<void> {
    await this.loaded(); // until then, the buttons are disabled
    await this.click(label);
    await this.shows("outbox ", "dialog[open]");
  }

  async confirm(): Promise<void> {
    await this.page.click("dialog [type=submit]");
    await this.dialogClosed();
    await this.shows("Done.", ".report");
  }

  /** Also waits until the browser has left the dialog's history entry. */
  async dialogClosed(): Promise<void> {
    await this.page.waitForSelector("dialog", { hidden: true });
    await this.page.waitForFunction(() => !Object.hasOwn(Object(history.state), "isDialog"));
  }

  /** Presses Tab until an element with this text has the focus. */
  async tabTo(label: RegExp): Promise<void> {
    for (let presses = 0; presses < 50; presses += 1) {
      await this.page.keyboard.press("Tab");
      if (label.test(await this.text(":focus"))) return;
    }
    throw new Error(`the keyboard does not reach ${label}`);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.page.close();
  }
}
