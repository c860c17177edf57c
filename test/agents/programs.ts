/** How each agent is started so that it talks only to a mock API. All keys are invented. */
import type { Api } from "./mock_api.ts";

export interface Program {
  readonly name: string;
  readonly api: Api;
  /** Its executable, below node_modules. */
  readonly path: string;
  readonly flags?: string;
  /** Returns the command line of another program that runs it. */
  readonly host?: (line: string) => string;
  /** Text that it shows once it takes input. */
  readonly ready: string;
  readonly env: (url: string) => Readonly<Record<string, string>>;
  /** Files in the home directory. */
  readonly files: (url: string, project: string) => Readonly<Record<string, string | object>>;
}

const DEFAULT_CLAUDE: Program = {
  name: "claude",
  api: "messages",
  path: `@anthropic-ai/claude-code-linux-${process.arch}/claude`,
  ready: "❯\u00a0",
  env: (url) => ({
    ANTHROPIC_BASE_URL: url,
    CLAUDE_CODE_OAUTH_TOKEN: "invented",
    CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: "1",
    DISABLE_AUTOUPDATER: "1",
  }),
  files: (_, project) => ({
    ".claude.json": {
      hasCompletedOnboarding: true,
      projects: { [project]: { hasTrustDialogAccepted: true } },
    },
  }),
};

export const CODEX: Program = {
  name: "codex",
  api: "responses",
  path: "@openai/codex/bin/codex.js",
  ready: "for agents",
  env: () => ({ MOCK_KEY: "invented" }),
  files: (url, project) => ({
    ".codex/config.toml": `model_provider = "mock"
check_for_update_on_startup = false
projects."${project}".trust_level = "trusted"
analytics = { enabled = false }
features = { plugins = false, apps = false, daemon_updates = false }
model_providers.mock = { name = "mock", base_url = "${url}/v1", env_key = "MOCK_KEY", wire_api = "responses" }
`,
  }),
};

const DEFAULT_GEMINI: Program = {
  name: "gemini",
  api: "gemini",
  path: "@google/gemini-cli/bundle/gemini.js",
  ready: "Type your message",
  env: (url) => ({ GOOGLE_GEMINI_BASE_URL: url, GEMINI_API_KEY: "invented" }),
  files: (_, project) => ({
    ".gemini/trustedFolders.json": { [project]: "TRUST_FOLDER" },
    ".gemini/settings.json": {
      general: { enableAutoUpdate: false, enableAutoUpdateNotification: false },
      privacy: { usageStatisticsEnabled: false },
      security: { auth: { selectedType: "gemini-api-key" } },
    },
  }),
};

/** It asks before it runs a command, and shows a limit menu. */
export const CLAUDE: Program = {
  ...DEFAULT_CLAUDE,
  flags: "--permission-mode default",
  ready: "for shortcuts",
  files: (url, project) => ({
    ...DEFAULT_CLAUDE.files(url, project),
    ".claude/settings.json": { autoContinueAtUsageLimit: false },
  }),
};

/** With a chosen model, its limit menu has the option "Keep trying". */
export const GEMINI: Program = {
  ...DEFAULT_GEMINI,
  env: (url) => ({ ...DEFAULT_GEMINI.env(url), GEMINI_MODEL: "gemini-2.5-pro" }),
};

/**
 * The watched agents with their default settings and model, apart from the login and what keeps
 * them offline. The older versions are about three months older.
 */
export const WITH_DEFAULTS: Readonly<Record<string, Program>> = {
  claude: DEFAULT_CLAUDE,
  codex: CODEX,
  gemini: DEFAULT_GEMINI,
  "older claude": { ...DEFAULT_CLAUDE, path: `older-claude/node_modules/${DEFAULT_CLAUDE.path}` },
  "older codex": { ...CODEX, path: "older-codex/bin/codex.js" },
  "older gemini": { ...DEFAULT_GEMINI, path: "older-gemini/bundle/gemini.js" },
};

/** With their defaults, these retry a failed request for three minutes before they stop. */
export const IMPATIENT_CLAUDE: Program = {
  ...DEFAULT_CLAUDE,
  env: (url) => ({ ...DEFAULT_CLAUDE.env(url), CLAUDE_CODE_MAX_RETRIES: "1" }),
};

export const IMPATIENT_GEMINI: Program = {
  ...DEFAULT_GEMINI,
  files: (url, project) => ({
    ...DEFAULT_GEMINI.files(url, project),
    "shop/.gemini/settings.json": { general: { maxAttempts: 2 } },
  }),
};

export const OPENCODE: Program = {
  name: "opencode",
  api: "chat",
  path: `opencode-linux-${process.arch}/bin/opencode`,
  ready: "Ask anything",
  env: () => ({ OPENCODE_DISABLE_MODELS_FETCH: "1", OPENCODE_DISABLE_DEFAULT_PLUGINS: "1" }),
  files: (url) => ({
    ".npmrc": "offline=true\n",
    ".config/opencode/opencode.json": {
      autoupdate: false,
      share: "disabled",
      model: "mock/m",
      enabled_providers: ["mock"],
      permission: { bash: "ask" },
      provider: {
        mock: {
          npm: "@ai-sdk/openai-compatible",
          options: { baseURL: `${url}/v1`, apiKey: "invented" },
          models: { m: { name: "Mock" } },
        },
      },
    },
  }),
};

export const PI: Program = {
  name: "pi",
  api: "chat",
  path: "@mariozechner/pi-coding-agent/dist/cli.js",
  flags: "--model mock/m",
  ready: "(auto)",
  env: () => ({ PI_OFFLINE: "1" }),
  files: (url) => ({
    ".pi/agent/models.json": {
      providers: {
        mock: {
          baseUrl: `${url}/v1`,
          api: "openai-completions",
          apiKey: "invented",
          models: [{ id: "m" }],
        },
      },
    },
  }),
};

export const QWEN: Program = {
  name: "qwen",
  api: "chat",
  path: "@qwen-code/qwen-code/cli-entry.js",
  ready: "Type your message",
  env: (url) => ({ OPENAI_BASE_URL: `${url}/v1`, OPENAI_API_KEY: "invented", OPENAI_MODEL: "m" }),
  files: () => ({
    ".qwen/settings.json": {
      general: { enableAutoUpdate: false },
      privacy: { usageStatisticsEnabled: false },
      security: { auth: { selectedType: "openai" } },
      tools: { useRipgrep: false },
    },
  }),
};

/** Layouts that have no profile. */
export const LAYOUTS: Readonly<Record<string, Program>> = {
  "Claude Code for screen readers": {
    ...CLAUDE,
    flags: `${CLAUDE.flags} --ax-screen-reader`,
    ready: "$",
  },
  "Gemini CLI for screen readers": { ...GEMINI, flags: "--screen-reader" },
  "Gemini CLI's minimal view": {
    ...GEMINI,
    env: (url) => ({ ...GEMINI.env(url), NO_COLOR: "1" }),
    files: (url, project) => ({
      ...GEMINI.files(url, project),
      ".gemini/state.json": { focusUiEnabled: true },
    }),
  },
};
