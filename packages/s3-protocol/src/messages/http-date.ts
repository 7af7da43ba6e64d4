/** Formats a time for headers: IMF-fixdate, in whole seconds (V-22). */
export function httpDate(timeMs: number): string {
  return new Date(wholeSeconds(timeMs)).toUTCString();
}

const DAY_SECONDS = 86_400;
const TWO_DIGITS = Array.from({ length: 60 }, (_, value) => String(value).padStart(2, '0'));
/** Cache of the last formatted day. A listing page has a thousand timestamps, but few days. */
let knownDay = Number.NaN;
let knownDayText = '';

/** Formats a time as ISO 8601, keeping its milliseconds. */
export function exactDate(timeMs: number): string {
  return new Date(timeMs).toISOString();
}

/** Formats a time for documents: ISO 8601, in whole seconds with `.000Z` (V-22). */
export function isoDate(timeMs: number): string {
  const seconds = Math.floor(timeMs / 1000);
  const day = Math.floor(seconds / DAY_SECONDS);
  if (day !== knownDay) {
    knownDayText = new Date(day * DAY_SECONDS * 1000)
      .toISOString()
      .slice(0, -'00:00:00.000Z'.length);
    knownDay = day;
  }
  const ofDay = seconds - day * DAY_SECONDS;
  const hours = TWO_DIGITS[Math.floor(ofDay / 3600)] ?? '';
  const minutes = TWO_DIGITS[Math.floor(ofDay / 60) % 60] ?? '';
  return `${knownDayText}${hours}:${minutes}:${TWO_DIGITS[ofDay % 60] ?? ''}.000Z`;
}

export function wholeSeconds(timeMs: number): number {
  return Math.floor(timeMs / 1000) * 1000;
}

/** Loosely matches the three HTTP date formats (RFC 9110, section 5.6.7). */
const HTTP_DATE = /^(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? .+$/i;
const ISO_DATE = /^\d{4}-\d{2}-\d{2}T\d{2}:\d{2}(?::\d{2}(?:\.\d+)?)?(?:Z|[+-]\d{2}:?\d{2})$/;

/** Parses an HTTP date or, like AWS, ISO 8601 to epoch ms. Null (ignored) if invalid (C-3). */
export function parseHttpDate(text: string | undefined): number | null {
  if (text === undefined || !(HTTP_DATE.test(text) || ISO_DATE.test(text))) return null;
  const timeMs = Date.parse(text);
  return Number.isNaN(timeMs) ? null : timeMs;
}

/** Milliseconds since the epoch; null unless the text is an ISO 8601 time with its zone. */
export function parseIsoDate(text: string): number | null {
  const timeMs = ISO_DATE.test(text) ? Date.parse(text) : NaN;
  if (Number.isNaN(timeMs)) return null;
  // Reject impossible dates: `Date` rolls 30 February over into March.
  const day = text.slice(0, 'YYYY-MM-DD'.length);
  return new Date(day).toISOString().startsWith(day) ? timeMs : null;
}

/** ISO 8601 in whole seconds, without a fraction. */
export function isoSeconds(timeMs: number): string {
  return `${new Date(timeMs).toISOString().slice(0, 19)}Z`;
}
