// The newest overview, and the samples of the last minutes. The types follow OverviewDocument.
import { ask, poll } from './api.js';

/**
 * @typedef {{ ageMs: number, commandsPerSecond: number, medianMs: number | null, p99Ms: number | null, memoryBytes: number,
 *   diskBytes: number }} Sample
 * @typedef {{ version: string, uptimeSeconds: number, clients: number, memoryLimitBytes: number, diskFreeBytes: number | null,
 *   samples: Sample[] }} Usage
 * @typedef {{ name: string, status: string, duty: string, resp: string, replicas: number, leads: number, usage: Usage | null,
 *   mayStop: boolean, neededBecause?: string, role?: 'reader', lag?: { records: number, millis: number } }} NodeRow
 * @typedef {{ node: string, state: string, votes: boolean, lagRecords: number | null }} Replica
 * @typedef {{ shard: number, leader: string | null, spare: number, keys: number | null, bytes: number | null,
 *   operationsPerSecond: number, replicas: Replica[], readers?: Replica[] }} Shard
 * @typedef {{ move: number, state: string, parents: number[], children: number[], copiedBytes: number, totalBytes: number,
 *   bytesPerSecond: number, reason: string }} Move
 * @typedef {{ node: string, health: 'healthy' | 'degraded' | 'unavailable' | 'starting', summary: string, archives: boolean,
 *   moving: number, nodes: NodeRow[], shards: Shard[], alarms: { text: string, remedy: string }[],
 *   events: { time: string, kind: string, text: string }[], move?: Move, advice?: string[], meta?: Shard }} Overview
 */

export const historyMillis = 300_000;
export const tones = { healthy: 'good', degraded: 'warn', unavailable: 'bad', starting: '' };

class Live extends EventTarget {
  /** @type {Overview | undefined} */
  overview;
  /** Why the last refresh failed. @type {unknown} */
  error;
  /** When the overview was requested, by this browser's clock. */
  at = 0;
  /** By node. Those of a dead node stay, so that the past does not change. @type {Map<string, (Sample & { at: number })[]>} */
  samples = new Map();

  /** @param {AbortSignal} signal */
  follow(signal) {
    void poll(signal, patience => this.#refresh(patience), error => this.#announce(error));
  }

  /** Calls it now, if there is an overview, and after each refresh. @param {AbortSignal} signal @param {(now: Overview) => void} show */
  watch(signal, show) {
    const call = () => this.overview && show(this.overview);
    this.addEventListener('change', call, { signal });
    call();
  }

  /** @param {AbortSignal} signal */
  async #refresh(signal) {
    const now = Date.now();
    /** @type {Overview} */
    const overview = await ask('overview', { seconds: Math.ceil(Math.min(historyMillis, Math.abs(now - this.at)) / 1000) + 4 }, { signal });
    for (const { name, usage } of overview.nodes) {
      const fresh = usage?.samples.map(sample => ({ ...sample, at: now - sample.ageMs })) ?? [];
      const kept = this.samples.get(name)?.filter(({ at }) => at > now - historyMillis - 4000 && at < (fresh[0]?.at ?? now) - 1000) ?? [];
      this.samples.set(name, [...kept, ...fresh]);
    }
    [this.overview, this.at] = [overview, now];
    this.#announce(undefined);
  }

  /** @param {unknown} error */
  #announce(error) {
    this.error = error;
    this.dispatchEvent(new Event('change'));
  }
}

export const live = new Live();
