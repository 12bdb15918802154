const whole = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });
const short = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 });

/** @param {number} value */
export const number = value => whole.format(value);

/** @param {number} value */
export const rate = value => value > 0 && value < 10 ? value.toFixed(1) : number(value);

/** @param {number} value */
export const percent = value => `${rate(value)}\u00a0%`;

/** @param {number} count @param {string} noun */
export const counted = (count, noun) => `${number(count)} ${noun}${count === 1 ? '' : 's'}`;

/** @param {number} value */
export function bytes(value) {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(value, 1)) / 10));
  return power === 0 ? `${number(value)} B` : `${short.format(value / 1024 ** power)}\u00a0${' KMGT'[power]}iB`;
}

/** @param {number} millis */
export function duration(millis) {
  if (millis < 1) return `${number(millis * 1000)} µs`;
  if (millis < 1000) return `${short.format(millis)}\u00a0ms`;
  return millis < 10_000 ? `${short.format(millis / 1000)} s` : age(millis / 1000);
}

/** @param {number} seconds */
export function age(seconds) {
  if (seconds < 120) return `${number(seconds)} s`;
  if (seconds < 7200) return `${number(seconds / 60)} min`;
  return seconds < 172_800 ? `${number(seconds / 3600)} h` : `${number(seconds / 86_400)} days`;
}

/** Local time, with the date unless it is today. @param {number | string} time */
export function moment(time) {
  const date = new Date(time);
  const isToday = date.toDateString() === new Date().toDateString();
  return date.toLocaleString('en-GB', { dateStyle: isToday ? undefined : 'medium', timeStyle: 'medium' });
}

/** @param {string} text */
export const capital = text => text.charAt(0).toUpperCase() + text.slice(1);

/** @param {string} key */
export const keyName = key => key || '(empty name)';

/** The node escapes bytes. A value that is plain text reads better as it was written. @param {string} escaped */
export function readable(escaped) {
  if (escaped.replaceAll('\\\\', '').includes('\\x')) return escaped;
  return escaped.replace(/\\r\\n|\\[\\nt]/g, found => found === '\\\\' ? '\\' : found === '\\t' ? '\t' : '\n');
}

/** @param {number[]} values */
export const sum = values => values.reduce((total, value) => total + value, 0);
