// The newest overview, and the nodes' samples. The types follow OverviewDocument.
import { ask, poll } from './api.js';

/**
 * @typedef {{ ageMs: number, commandsPerSecond: number, medianMs: number | null, p99Ms: number | null, memoryBytes: number,
 *   diskBytes: number, processorPercent?: number }} Sample
 * @typedef {{ version: string, uptimeSeconds: number, clients: number, memoryLimitBytes: number, diskFreeBytes: number | null,
 *   samples: Sample[], cores?: number }} Usage
 * @typedef {{ name: string, status: string, duty: string, resp: string, replicas: number, leads: number, usage: Usage | null,
 *   mayStop: boolean, neededBecause?: string, role?: 'reader', lag?: { records: number, millis: number } }} NodeRow
 * @typedef {{ node: string, state: string, votes: boolean, lagRecords: number | null }} Replica
 * @typedef {{ shard: number, leader: string | null, spare: number, keys: number | null, bytes: number | null,
 *   operationsPerSecond: number, replicas: Replica[], readers?: Replica[], term?: number, range?: string }} Shard
 * @typedef {{ move: number, state: string, parents: number[], children: number[], copiedBytes: number, totalBytes: number,
 *   bytesPerSecond: number, reason: string }} Move
 * @typedef {{ title?: string, text: string, remedy: string, node?: string, otherNode?: string }} Finding
 * @typedef {{ node: string, health: 'healthy' | 'degraded' | 'unavailable' | 'starting', summary: string, archives: boolean,
 *   moving: number, nodes: NodeRow[], shards: Shard[], alarms: Finding[],
 *   events: { time: string, kind: string, text: string, nodes: string[] }[], move?: Move, adviceDetails?: Finding[], meta?: Shard,
 *   epoch?: number, level?: number, backup?: Backup, lacksArchiveKey?: boolean, runs?: Run[] }} Overview
 * @typedef {{ id: string, subject: string, isRunning: boolean, problem?: string, notes?: string[] }} Run
 * @typedef {Record<'restorableTo' | 'checkedAt' | 'verifiedAt' | 'testRestoredAt', string | null>
 *   & { isOutdated?: boolean, isInDoubt?: boolean }} Backup
 * @typedef {{ at: number, samples: Sample[] }} Point
 */

export const tones = { healthy: 'good', degraded: 'warn', unavailable: 'bad', starting: '' };

/** The samples of one period. Those of a node that has died or restarted stay, so that the past does not change. */
export class History {
  /** By node. A sample covers the time up to `at`. @type {Map<string, (Sample & { at: number })[]>} */
  #samples = new Map();

  /** @param {number} seconds @param {number} step The seconds of one sample. */
  constructor(seconds, step) {
    this.seconds = seconds;
    this.step = step;
  }

  /** @param {Overview} overview @param {number} now When it was requested. */
  add({ nodes }, now) {
    const oldest = now - 1000 * (this.seconds + 2 * this.step);
    for (const { name, usage } of nodes) {
      const fresh = usage?.samples.map(sample => ({ ...sample, at: now - sample.ageMs })) ?? [];
      const end = fresh[0] ? fresh[0].at - 500 * this.step : now;
      this.#samples.set(name, [...this.#samples.get(name)?.filter(({ at }) => at > oldest && at < end) ?? [], ...fresh]);
    }
  }

  /** They begin with the first sample, so that a young cluster fills its charts soon. @param {number} now @param {string} [node] */
  points(now, node) {
    const series = [...this.#samples].filter(([name]) => !node || name === node).map(([, samples]) => samples);
    const [step, known] = [1000 * this.step, now - Math.min(now, ...series.map(samples => samples[0]?.at ?? now))];
    const steps = Math.floor(Math.min(1000 * this.seconds / step, Math.max(30, known / step)));
    return Array.from({ length: steps + 1 }, /** @returns {Point} */ (_, index) => {
      const at = index === steps ? now : (Math.ceil(now / step) - steps + index) * step;
      return { at, samples: series.flatMap(samples => samples.find(one => one.at >= at && one.at < at + 1.5 * step)
        ?? samples.findLast(one => one.at < at && one.at > at - 2 * step) ?? []) };
    });
  }
}

class Live extends EventTarget {
  /** @type {Overview | undefined} */
  overview;
  /** Why the last refresh failed. @type {unknown} */
  error;
  /** When the overview was requested, by this browser's clock. */
  at = 0;
  recent = new History(300, 2);

  /** The overview, unless it is old or the user may not see it. Every page takes the state of the cluster from it. */
  get current() {
    return this.error || Date.now() - this.at > 15_000 ? undefined : this.overview;
  }

  /** False if the verdict says that it has no leader. @param {number} shard */
  serves(shard) {
    return this.current?.health !== 'starting' && this.current?.shards.find(one => one.shard === shard)?.leader !== null;
  }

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
    const seconds = Math.ceil(Math.min(this.recent.seconds, Math.abs(now - this.at) / 1000)) + 4;
    /** @type {Overview} */
    const overview = await ask('overview', { seconds }, { signal });
    this.recent.add(overview, now);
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
