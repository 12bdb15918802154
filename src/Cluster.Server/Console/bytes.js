// The node sends any bytes as text with the escapes \\, \n, \r, \t and \xHH. These functions lose no byte.

const [encoder, decoder] = [new TextEncoder(), new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })];
const letters = new Map([['\\\\', 92], ['\\n', 10], ['\\r', 13], ['\\t', 9]]);

/** The invisible characters that are a part of an emoji, a flag or a word. */
const joining = /(?<=\P{ASCII})(?:\u200c|\u200d)(?=\P{ASCII})|(?<=\u{1f3f4})[\u{e0020}-\u{e007f}]+/gu;

/** A backslash that begins no escape stands for itself. @param {string} escaped */
export const unescaped = escaped => Uint8Array.from(escaped.split(/(\\[\\nrt]|\\x[\da-fA-F]{2})/).flatMap((part, index) =>
  index % 2 === 0 ? [...encoder.encode(part)] : letters.get(part) ?? parseInt(part.slice(2), 16)));

/** @param {string} text */
export const encoded = text => encoder.encode(text);

/** @param {number} byte */
export const hex = byte => byte.toString(16).padStart(2, '0');

/** One word of a command. @param {Uint8Array} bytes */
export const word = bytes => `"${Array.from(bytes, byte =>
  byte < 32 || byte > 126 || byte === 34 || byte === 92 ? `\\x${hex(byte)}` : String.fromCharCode(byte)).join('')}"`;

/** @param {string} escaped */
export const quoted = escaped => word(unescaped(escaped));

/** Null if a text field would hide or change one of the bytes, as it does with a carriage return. @param {string} escaped */
export function plainText(escaped) {
  try {
    const text = decoder.decode(unescaped(escaped));
    return /(?![\n\t])[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/u.test(text.replace(joining, '')) ? null : text;
  } catch (error) {
    if (error instanceof TypeError) return null;
    throw error;
  }
}
