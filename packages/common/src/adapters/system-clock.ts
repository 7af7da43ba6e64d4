import { sleepOn } from '../clock';
import type { Clock } from '../clock';

/** The clocks of the operating system, and the event loop of Node.js. */
export const systemClock: Clock = {
  wallMs: () => Date.now(),
  monotonicMs: () => performance.now(),
  schedule(delayMs, callback) {
    // A deadline may have passed already, and newer versions of Node warn of a negative delay.
    const timer = setTimeout(callback, Math.max(0, delayMs));
    return () => clearTimeout(timer);
  },
  sleep: (delayMs, signal) => sleepOn(systemClock, delayMs, signal),
  defer: (callback) => void setImmediate(callback),
  idleMs: () => performance.eventLoopUtilization().idle,
};
