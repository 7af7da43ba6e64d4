/** Formats a count with its noun: `1 shard`, `3 shards`. Pass the plural of an irregular noun. */
export function counted(number: number, noun: string, plural = `${noun}s`): string {
  return `${number} ${number === 1 ? noun : plural}`;
}
