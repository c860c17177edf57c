/**
 * Reads a settings file with the `yaml` package, to get its value, the mistakes in the YAML itself,
 * and the position of each setting. First the text is parsed: a syntax error, another YAML version,
 * too deep nesting or too many aliases make the whole file unreadable. Then the tree is searched
 * for oddities, such as a repeated key or a tag. Each is reported, and the innermost setting around
 * it is removed. What remains becomes the value, and positions are looked up in the tree on demand,
 * through aliases and merges. Bad YAML never throws, and no setting is dropped silently: `lost` has
 * the path of each removed one. The schema is checked later, by `interpret.ts`.
 */
import {
  type Document,
  isAlias,
  isCollection,
  isMap,
  isNode,
  isPair,
  isScalar,
  isSeq,
  LineCounter,
  type Node,
  type Pair,
  parseDocument,
  visit,
  type YAMLError,
  type YAMLMap,
} from "yaml";
import { asWritten, type SourceOf } from "./as_written.ts";
import type { Key, SettingProblem } from "./settings.ts";
import { findTypo } from "./syntax.ts";
import { excerpt } from "./validators.ts";

export interface Mistake {
  readonly position: Position;
  readonly message: string;
  /** Set if the mistake is a misspelled or misplaced key. */
  readonly typo?: { readonly written: string; readonly meant: string } | undefined;
}

export interface ReadDocument {
  /** The value of the file, without the settings in `lost`. */
  readonly value: unknown;
  readonly mistakes: readonly Mistake[];
  /** Paths of the settings that contain the mistakes. An empty path means the whole file. */
  readonly lost: readonly (readonly Key[])[];
  /** Returns the position to show for a problem. */
  readonly positionOf: (path: readonly Key[], of: SettingProblem["of"]) => Position;
  /** Returns the line that sets this, or null. */
  readonly lineOf: (path: readonly Key[]) => number | null;
  readonly sourceOf: SourceOf;
}

/** No real settings file has more aliases. Aliases of aliases multiply, and each takes time. */
const MOST_ALIASES = 10_000;

/**
 * No real settings file is nested deeper. The time to visit a node grows with its depth, so without
 * this limit a file of 15 kB can take a minute.
 */
const MOST_LEVELS = 64;

const TOO_DEEP = "the file is nested too deeply";
const CIRCLES = "the file has circular or too many aliases (*name)";

export function readDocument(text: string): ReadDocument {
  const counter = new LineCounter();
  const at = (offset: number): Position => {
    const { line, col } = counter.linePos(offset);
    return { line: Math.max(1, line), column: Math.max(1, col) };
  };

  const document = parse(text, counter);
  if (document === null) return unreadable({ position: START, message: TOO_DEEP });

  // A single typing error causes many syntax errors. The first of them shows its place.
  const [broken] = document.errors;
  if (broken !== undefined) {
    const { offset, message } = syntaxMistake(broken, document, text);
    return unreadable({ position: at(offset), message });
  }

  const { yaml } = document.directives;
  if (yaml.explicit === true && yaml.version !== "1.2") {
    const message = `%YAML ${yaml.version} is not supported; use YAML 1.2`;
    return unreadable({ position: START, message });
  }
  if (isDeeper(document.contents, MOST_LEVELS))
    return unreadable({ position: START, message: TOO_DEEP });

  return valueOf(document, text, at);
}

/** Whether lists and mappings are nested more than `levels` deep. */
function isDeeper(node: unknown, levels: number): boolean {
  if (!isCollection(node)) return false;
  if (levels === 0) return true;
  return node.items.some((item) =>
    isPair(item)
      ? isDeeper(item.key, levels - 1) || isDeeper(item.value, levels - 1)
      : isDeeper(item, levels - 1),
  );
}

/** Returns null if lists and mappings are nested too deeply. */
function parse(text: string, lineCounter: LineCounter): Document.Parsed | null {
  try {
    return parseDocument(text, {
      lineCounter,
      merge: true,
      prettyErrors: false,
      logLevel: "error",
      // The parser's own check compares each key with all earlier keys, which is slow. `odditiesIn`
      // finds repeated keys instead.
      uniqueKeys: false,
    });
  } catch (error) {
    if (error instanceof RangeError) return null;
    throw error;
  }
}

function unreadable(...mistakes: readonly Mistake[]): ReadDocument {
  return {
    value: undefined,
    mistakes,
    lost: [[]],
    positionOf: () => START,
    lineOf: () => null,
    sourceOf: () => undefined,
  };
}

function valueOf(
  document: Document.Parsed,
  text: string,
  at: (offset: number) => Position,
): ReadDocument {
  const mistakes: Mistake[] = [];
  try {
    const aliases = aliasesIn(document);
    if (aliases.size > MOST_ALIASES) return unreadable({ position: START, message: CIRCLES });

    const oddities = odditiesIn(document, text, aliases);
    mistakes.push(...oddities.map(({ offset, message }) => ({ position: at(offset), message })));
    const lost = removeOddities(oddities);
    if (lost.some((path) => path.length === 0)) return unreadable(...mistakes);

    const value: unknown = document.toJS({ maxAliasCount: MOST_ALIASES });
    const positions = positionsIn(document, aliases, at);
    return { ...positions, value: asWritten(value, positions.sourceOf), mistakes, lost };
  } catch (error) {
    const message =
      error instanceof RangeError ? TOO_DEEP : error instanceof ReferenceError ? CIRCLES : null;
    if (message === null) throw error;
    // Removing a mistake may have removed the anchor of an alias. Then that mistake is the one to
    // report.
    return mistakes.length > 0 ? unreadable(...mistakes) : unreadable({ position: START, message });
  }
}

/** The errors whose position is exact, and which need no search for their cause. */
const PLAIN_ERRORS: Partial<Record<YAMLError["code"], string>> = {
  RESOURCE_EXHAUSTION: TOO_DEEP,
  TAB_AS_INDENT: "tab in the indentation; use spaces",
  MULTIPLE_DOCS: "a second YAML document starts here; only one is allowed",
};

function syntaxMistake(
  error: YAMLError,
  document: Document.Parsed,
  text: string,
): { readonly offset: number; readonly message: string } {
  const plain = PLAIN_ERRORS[error.code];
  if (plain !== undefined) return { offset: error.pos[0], message: plain };
  if (isDeeper(document.contents, MOST_LEVELS)) return { offset: 0, message: TOO_DEEP };

  const { offset, message } = findTypo(document, text, error.pos[0]);
  return { offset, message: `invalid YAML: ${message ?? syntaxProblem(error, text, offset)}` };
}

function syntaxProblem(error: YAMLError, text: string, offset: number): string {
  const start =
    Math.max(text.lastIndexOf("\n", offset - 1), text.lastIndexOf("\r", offset - 1)) + 1;
  const line = /^[^\r\n]*/.exec(text.slice(start))?.[0] ?? "";

  if (/: [^"'{:]{0,40}(?::\/\/[^\s"'{]{0,200})?\$\{\w+\}/.test(line) && /[:-] [[{]/.test(line))
    return "inside { } or [ ], a value with ${VARIABLE} must be in quotes";
  if (/\bcron: +[*@]/.test(line)) return "a cron expression must be in quotes";
  const placeholder = /(?<!["'{$])\{[A-Za-z_]+\}(?!["'}])/.exec(line)?.[0];
  const hint = placeholder === undefined ? "" : `; write ${excerpt(placeholder)} in quotes`;
  return `${excerpt((error.message.split("\n")[0] ?? "").replace(/:$/, ""), 120)}${hint}`;
}

/** Something that YAML allows, but that people do not mean or that two parsers read differently. */
interface Oddity {
  readonly offset: number;
  readonly message: string;
  /** The nodes around it, from the document inwards. */
  readonly within: readonly unknown[];
}

function odditiesIn(document: Document.Parsed, text: string, aliases: Aliases): readonly Oddity[] {
  const oddities: Oddity[] = [];
  const repeated = new Set<unknown>();
  const note = (node: Node, message: string | null, within: readonly unknown[]): void => {
    if (message !== null) oddities.push({ offset: node.range?.[0] ?? 0, message, within });
  };

  visit(document, {
    Node(_, node, within) {
      if (isMap(node)) for (const key of repeatedIn(node)) repeated.add(key);
      if (!isAlias(node) && node.tag !== undefined)
        note(node, `a tag (${excerpt(node.tag)}) is not supported; remove it`, within);
    },

    Alias(_, node, within) {
      // A circular alias must be caught under `http`, where values may have any depth. Elsewhere,
      // the schema limits the depth.
      const isInHttp = within.some((outer) => isPair(outer) && keyOf(outer) === "http");
      if (isInHttp && within.some((outer) => outer === aliases.get(node)))
        note(node, CIRCLES, within);
      if (aliases.has(node)) return;
      const name = excerpt(node.source);
      note(node, `*${name} is undefined: no &${name} comes before it`, within);
    },

    Pair(_, pair, around) {
      const { key } = pair;
      if (!isNode(key)) return;
      const within = [...around, pair];
      if (repeated.has(key)) {
        const name = excerpt(text.slice(key.range?.[0], key.range?.[1]));
        note(
          key,
          `${name} is set twice; ${isMap(pair.value) && pair.value.items.length > 0 ? "merge the two" : "remove one"}`,
          within,
        );
      }
      note(key, oddName(key, pair.value, aliases), within);
    },
  });
  return oddities;
}

/** Returns the names of a mapping that repeat an earlier one. */
function repeatedIn({ items }: YAMLMap): readonly unknown[] {
  const names = new Set<unknown>();
  return items.flatMap(({ key }) => {
    const name = isScalar(key) ? key.value : key;
    if (names.has(name)) return [key];
    names.add(name);
    return [];
  });
}

/** Returns what is odd about a name, or null. */
function oddName(key: Node, value: unknown, aliases: Aliases): string | null {
  if (isCollection(key)) return "a key must be a string, not a list or mapping";
  if (!isScalar(key)) return null;
  // The parser turns the merge key `<<` into a symbol. In quotes, `<<` is an ordinary name.
  if (typeof key.value === "symbol" && !isMergeable(value, aliases))
    return "<< requires a mapping (*name) or a list of mappings";
  if (key.value === null) return "YAML reads this key as null; write it in quotes";
  if (typeof key.value !== "number" && typeof key.value !== "boolean") return null;
  // YAML reads the name 1.10 as the number 1.1.
  const name = String(key.value);
  return key.source === name ? null : `YAML reads this key as ${name}; write it in quotes`;
}

function isMergeable(value: unknown, aliases: Aliases): boolean {
  const from = follow(value, aliases);
  return isMap(from) || (isSeq(from) && from.items.every((each) => isMap(follow(each, aliases))));
}

/**
 * Removes the innermost setting around each oddity from the document. If its name is repeated, all
 * its values are removed.
 * @returns the paths of these settings; an empty path if no setting is around an oddity
 */
function removeOddities(oddities: readonly Oddity[]): readonly (readonly Key[])[] {
  const names = new Map<unknown, Set<string>>();
  const paths = oddities.map(({ within }) => {
    const pairs = within.filter((each) => isPair(each));
    const last = pairs.at(-1);
    const mapping = last === undefined ? undefined : within[within.indexOf(last) - 1];
    if (last !== undefined) names.set(mapping, (names.get(mapping) ?? new Set()).add(keyOf(last)));
    return pairs.map(keyOf);
  });

  for (const [mapping, removed] of names)
    if (isMap(mapping)) mapping.items = mapping.items.filter((pair) => !removed.has(keyOf(pair)));
  return paths;
}

/** A place in the file. Lines and columns count from 1. */
interface Position {
  readonly line: number;
  readonly column: number;
}

const START: Position = { line: 1, column: 1 };

function positionsIn(
  document: Document.Parsed,
  aliases: Aliases,
  at: (offset: number) => Position,
): Pick<ReadDocument, "positionOf" | "lineOf" | "sourceOf"> {
  const stepsTo = pathFinder(document, aliases);
  return {
    /**
     * Returns where to show a problem: at the name or the value that the path leads to. If only a
     * part of the path exists, returns the last name of that part.
     */
    positionOf(path, of) {
      const steps = stepsTo(path);
      const last = steps.at(-1);
      if (last === undefined) return START;
      const isWholePath = steps.length === path.length;
      return at(offsetOf(last, isWholePath ? of : "key") ?? 0);
    },

    lineOf(path) {
      const step = stepsTo(path)[path.length - 1];
      return step === undefined ? null : at(offsetOf(step, "key") ?? 0).line;
    },

    /** Returns the text of the scalar at a path. */
    sourceOf(path) {
      const step = stepsTo(path)[path.length - 1];
      const node = follow(isPair(step) ? step.value : step, aliases);
      return isScalar(node) ? node.source : undefined;
    },
  };
}

/** Returns a function that lists the pairs and items along a path, as far as they exist. */
function pathFinder(
  document: Document.Parsed,
  aliases: Aliases,
): (path: readonly Key[]) => readonly Step[] {
  /** The pairs of each mapping that was searched, by name. */
  const searched = new Map<unknown, ReadonlyMap<string, Pair>>();
  return stepsTo;

  function stepsTo(path: readonly Key[]): readonly Step[] {
    const steps: Step[] = [];
    let node = follow(document.contents, aliases);
    for (const key of path) {
      const step = stepIn(node, key);
      if (step === null) break;
      steps.push(step);
      node = follow(isPair(step) ? step.value : step, aliases);
    }
    return steps;
  }

  function stepIn(node: unknown, key: Key): Step | null {
    if (isSeq(node)) return itemAt(node.items, key);
    if (isMap(node)) return ownPair(node, key) ?? mergedStep(node, key);
    return null;
  }

  function ownPair(map: YAMLMap, key: Key): Pair | undefined {
    const pairs = searched.get(map) ?? new Map(map.items.map((pair) => [keyOf(pair), pair]));
    searched.set(map, pairs);
    return pairs.get(String(key));
  }

  /** Searches the mappings that `<<` merges into this one. The first that has the key wins. */
  function mergedStep(map: YAMLMap, key: Key): Step | null {
    for (const pair of map.items.filter(isMerge)) {
      const merged = follow(pair.value, aliases);
      for (const from of isSeq(merged) ? merged.items : [merged]) {
        const step = stepIn(follow(from, aliases), key);
        if (step !== null) return step;
      }
    }
    return null;
  }
}

function itemAt(items: readonly unknown[], key: Key): Step | null {
  const item = typeof key === "number" ? items[key] : undefined;
  return isNode(item) || isPair(item) ? item : null;
}

/** A name with its value, or an item of a list. */
type Step = Pair | Node;

/**
 * Returns the offset of a name or a value. A value that begins on a later line is shown at its
 * name.
 */
function offsetOf(step: Step, of: SettingProblem["of"]): number | undefined {
  if (!isPair(step)) return step.range?.[0];
  const byName = isNode(step.key) ? step.key.range?.[0] : undefined;
  const value = step.value;
  const inline =
    isNode(value) &&
    !(isCollection(value) && value.flow !== true) &&
    !(isScalar(value) && value.value === null);
  return of === "value" && inline ? value.range?.[0] : byName;
}

function isMerge({ key }: Pair): boolean {
  return isScalar(key) && (key.value === "<<" || typeof key.value === "symbol");
}

function keyOf({ key }: Pair): string {
  // Converting a collection to text would resolve its merges, which may be invalid.
  if (isCollection(key)) return `collection at ${key.range?.[0]}`;
  return String(isScalar(key) ? key.value : key);
}

/**
 * The node that each alias stands for: the last one before it with that name. Asking the alias
 * itself would search the whole document again.
 */
type Aliases = ReadonlyMap<unknown, Node>;

function aliasesIn(document: Document.Parsed): Aliases {
  const named = new Map<string, Node>();
  const aliases = new Map<unknown, Node>();
  visit(document, {
    Node(_, node) {
      const target = isAlias(node) ? named.get(node.source) : undefined;
      if (target !== undefined) aliases.set(node, target);
      if (!isAlias(node) && node.anchor !== undefined) named.set(node.anchor, node);
    },
  });
  return aliases;
}

/** Returns the node itself, or the one that an alias stands for. */
function follow(node: unknown, aliases: Aliases): unknown {
  return isAlias(node) ? aliases.get(node) : node;
}
