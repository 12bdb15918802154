// JSON is laid out token by token. Parsing and printing it would round large numbers, reorder names and drop repeated ones.

const tokens = /"[^"\\]*(?:\\.[^"\\]*)*"|[{[]\s*[}\]]|[{}[\],:]|[^\s{}[\],:"]+/g;

/** Deeper levels get no more indentation, so the output stays in proportion to the input. */
const depthMax = 16;

/** Whether it is an object or an array. @param {string} text */
export function isJson(text) {
  try {
    return /^\s*[{[]/.test(text) && Boolean(JSON.parse(text));
  } catch (error) {
    if (error instanceof SyntaxError) return false;
    throw error;
  }
}

/** @param {string} json */
const tokensOf = json => (json.match(tokens) ?? []).map(token => token.startsWith('"') ? token : token.replace(/\s/g, ''));

/** Other text stays as it is. @param {string} text */
export const compact = text => isJson(text) ? tokensOf(text).join('') : text;

/** Other text stays as it is. @param {string} text */
export function formatted(text) {
  if (!isJson(text)) return text;
  let depth = 0;
  /** @param {number} change */
  const line = change => `\n${'  '.repeat(Math.min(depthMax, depth += change))}`;
  return tokensOf(text).map(token => {
    if (token === '{' || token === '[') return token + line(1);
    if (token === '}' || token === ']') return line(-1) + token;
    return token === ',' ? token + line(0) : token === ':' ? ': ' : token;
  }).join('');
}

/** The JSON of one member of an object. @param {string} json @param {string} name */
export function memberOf(json, name) {
  const all = tokensOf(json);
  for (let [index, depth, start] = [0, 0, -1]; index < all.length; index++) {
    const token = all[index];
    if (depth === 1 && start >= 0 && (token === ',' || token === '}')) return all.slice(start, index).join('');
    if (depth === 1 && token === ':' && all[index - 1] === JSON.stringify(name)) start = index + 1;
    if (token === '{' || token === '[') depth++;
    if (token === '}' || token === ']') depth--;
  }
  throw new Error(`The document has no ${name}.`);
}
