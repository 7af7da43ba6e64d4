/** One line of the table of `npm run bench scale`. */
export interface ScaleRow {
  readonly name: string;
  /** `-` for a figure without a target. */
  readonly target: string;
  readonly result: string;
  readonly isMet: boolean;
}
