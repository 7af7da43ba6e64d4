export interface StoreObserver {
  synced(seconds: number): void;
  scrubbed(bytes: number): void;
  compacted(bytes: number): void;
}

export const silentObserver: StoreObserver = {
  synced: () => undefined,
  scrubbed: () => undefined,
  compacted: () => undefined,
};
