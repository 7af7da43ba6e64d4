import { jsonOf, portSchema, redacted, secretSchema } from '@azimuth/common';
import * as z from 'zod';

const origin = z.url({ protocol: /^https?$/ }).transform((text) => new URL(text).origin);

const signOnSchema = z.strictObject({
  issuer: z.url({ protocol: /^https?$/ }),
  clientId: z.string().min(1),
  /** The OAuth client secret. Absent for a public client. */
  clientSecret: secretSchema.optional(),
  /** The role that users get. Its trust policy decides who may sign in. */
  roleArn: z.string().startsWith('arn:aws:iam::'),
  scope: z.string().default('openid'),
  label: z.string().max(64).default('single sign-on'),
});

/** The console's part of the gateway settings. See docs/operations/console.md. */
export const CONSOLE_SHAPE = {
  /**
   * Port of the console, with HTTPS if `httpsPort` is set.
   * Default: the server's `port` + 5; off on a static node.
   */
  consolePort: portSchema.optional(),
  /** Public URL of the console, when it is behind a proxy. */
  consoleUrl: origin.optional(),
  /** Public URL of the S3 endpoint behind a proxy, for the console's presigned URLs. */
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
