import { jsonOf, portSchema, redacted, secretSchema } from '@azimuth/common';
import * as z from 'zod';

const origin = z.url({ protocol: /^https?$/ }).transform((text) => new URL(text).origin);

const signOnSchema = z.strictObject({
  issuer: z.url({ protocol: /^https?$/ }),
  clientId: z.string().min(1),
  /** Absent for a public client. */
  clientSecret: secretSchema.optional(),
  /** The role that users get. Its trust policy decides who may sign in. */
  roleArn: z.string().startsWith('arn:aws:iam::'),
  scope: z.string().default('openid'),
  label: z.string().max(64).default('single sign-on'),
});

/** The settings of the console, among those of a gateway. See docs/operations/console.md. */
export const CONSOLE_SHAPE = {
  /**
   * Port of the console, with HTTPS if `httpsPort` is set. Default: `port` + 5; off on a static
   * node.
   */
  consolePort: portSchema.optional(),
  /** Where browsers reach the console, behind a proxy. */
  consoleUrl: origin.optional(),
  /** Where others reach S3, behind a proxy. Links to share begin with it. */
  publicUrl: origin.optional(),
  /** Lifetime of a console session. */
  consoleSessionSeconds: z.coerce.number().int().min(1).max(604_800).default(43_200),
  /** Sign-in through OpenID Connect. */
  consoleOidc: redacted(jsonOf(signOnSchema).optional()),
};

export type SignOnSettings = z.infer<typeof signOnSchema>;

export type ConsoleConfig = Readonly<z.infer<z.ZodObject<typeof CONSOLE_SHAPE>>> & {
  readonly clusterId: string;
  readonly region: string;
  readonly rootKey?: Buffer | undefined;
  readonly oidcAuthorities?: string | undefined;
  readonly oidcLoopbackHttp: boolean;
};
