/** Tracks the styles in a terminal's output, and groups colours into tones that fit any theme. */

/** `default` is the terminal's own colour, and `warm` any red, orange or yellow. */
export type ColorGroup = "default" | "grey" | "warm" | "other";

export interface Style {
  /** The code that has set it, such as `31` or `38;5;211`. Empty for the default. */
  readonly color: string;
  readonly isDim: boolean;
  readonly isBold: boolean;
  readonly isInverse: boolean;
}

export const UNSTYLED: Style = { color: "", isDim: false, isBold: false, isInverse: false };

const CODE = /[345]8;(?:5;\d+|2;\d+;\d+;\d+)|[\d:]+/g;
const FAINT = /^(?:90|38;5;(?:8|24\d)|38;2;(9\d|1[0-7]\d);\1;\1)$/;

/** @param codes the parameters of an SGR sequence */
export function restyled(style: Style, codes: string): Style {
  let { color, isDim, isBold, isInverse } = style;
  for (const code of codes.match(CODE) ?? ["0"]) {
    if (code === "0" || code === "22") isDim = isBold = false;
    if (code === "0" || code === "39") color = "";
    else if (/^[39]\d(?:;|$)/.test(code)) color = code;
    isBold ||= code === "1";
    isDim ||= code === "2";
    if (/^(?:0|2?7)$/.test(code)) isInverse = code === "7";
  }
  return { color, isDim, isBold, isInverse };
}

/** Whether it is dim or so dark a grey that no theme draws input with it. */
export function isFaint({ color, isDim }: Style): boolean {
  return isDim || FAINT.test(color);
}

export function toneOf({ color, isDim }: Style): ColorGroup {
  const tone = toneOfColor(color);
  return isDim && tone !== "warm" ? "grey" : tone;
}

function toneOfColor(color: string): ColorGroup {
  if (color === "") return "default";
  const [code = 0, form, ...values] = color.split(";").map(Number);
  if (form === 2) return toneOfRgb(values);
  const index = values[0] ?? (code < 90 ? code - 30 : code - 82);
  if (index >= 16) return toneOfRgb(rgbOf(index));
  if ([1, 3, 9, 11].includes(index)) return "warm";
  return index === 7 || index === 8 ? "grey" : "other";
}

/** After its 16 named colours, the palette has a cube with six levels, and 24 greys. */
function rgbOf(index: number): number[] {
  return [36, 6, 1].map((step) => {
    if (index >= 232) return 8 + (index - 232) * 10;
    const level = Math.floor((index - 16) / step) % 6;
    return level === 0 ? 0 : 55 + level * 40;
  });
}

function toneOfRgb([red = 0, green = 0, blue = 0]: readonly number[]): ColorGroup {
  if (red >= green && red - blue >= 50) return "warm";
  const least = Math.min(red, green, blue);
  const most = Math.max(red, green, blue);
  return most - least <= 20 && least >= 70 && most <= 190 ? "grey" : "other";
}
