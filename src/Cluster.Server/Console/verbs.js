// What the pages have in common whose routes run a verb of the command line.
import { capital } from './format.js';
import { notice, prose } from './parts.js';

/** @typedef {{ exitCode: number | null, notes: string[] }} Outcome */

/** @param {Outcome} outcome */
export const failureOf = ({ exitCode, notes }) => new Error(notes.map(capital).join('\n') || `It has ended with the code ${exitCode}.`);

/** @param {Outcome} outcome */
export const notesOf = ({ notes }) => notes.map(note => notice('warn', prose(capital(note))));
