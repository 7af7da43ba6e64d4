/** Where the server access logs of a bucket go (I-7). */
export interface LoggingConfiguration {
  readonly bucket: string;
  readonly prefix: string;
  /** `EventTime` and `DeliveryTime` partition the keys by that date. Absent means `Simple`. */
  readonly keyFormat?: 'Simple' | 'EventTime' | 'DeliveryTime' | undefined;
}
