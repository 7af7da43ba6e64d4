import { Anchor, Code, Group, Stack, Text } from '@mantine/core';
import { CircleAlert, CircleCheck, Info, TriangleAlert } from 'lucide-react';
import type { ReactNode } from 'react';
import { Link } from 'wouter';

import { Refusal } from '../api/call';

export type Tone = 'good' | 'warn' | 'bad' | 'muted';

/** Matches control, invisible and bidirectional formatting characters. */
const HIDDEN = /([\p{Cc}\p{Cf}\p{Zl}\p{Zp}])/u;

/** Replaces control and invisible characters with their `U+XXXX` codes. */
export function visible(text: string): string {
  return text.replace(
    new RegExp(HIDDEN, 'gu'),
    (each) => `U+${(each.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0')}`,
  );
}

/** Renders an untrusted name with bidi isolation and visible controls, to prevent spoofing. */
export function Name({ children }: { readonly children: string }) {
  const parts = children
    .split(HIDDEN)
    .map((part, at) => (at % 2 === 0 ? part : <mark key={at}>{visible(part)}</mark>));
  return <bdi className="name">{parts}</bdi>;
}

/** Renders a server message, with backtick-quoted parts as code. */
export function Sentence({ children }: { readonly children: string }) {
  return children.split('`').map((part, at) => {
    const text = <Name key={at}>{part}</Name>;
    return at % 2 === 0 ? text : <Code key={at}>{text}</Code>;
  });
}

export function PageLink({ to, children }: { readonly to: string; readonly children: ReactNode }) {
  return (
    <Anchor component={Link} href={to} inherit>
      {children}
    </Anchor>
  );
}

/** A status label with a coloured dot. */
export function State({ tone, children }: { readonly tone: Tone; readonly children: ReactNode }) {
  return (
    <span className="state" data-tone={tone}>
      {children}
    </span>
  );
}

const ICONS = { good: CircleCheck, warn: TriangleAlert, bad: CircleAlert, muted: Info };

interface NoticeProps {
  readonly tone: Tone;
  readonly title: ReactNode;
  readonly isLarge?: boolean;
  readonly role?: 'alert' | 'status';
  readonly children?: ReactNode;
}

export function Notice({ tone, title, isLarge = false, role, children }: NoticeProps) {
  const Icon = ICONS[tone];
  return (
    <Group className="notice" data-tone={tone} role={role} wrap="nowrap" align="start">
      <Icon size={isLarge ? 32 : 22} aria-hidden />
      <Stack gap={4} miw={0}>
        <Text fw={600} size={isLarge ? 'xl' : 'md'}>
          {title}
        </Text>
        {children}
      </Stack>
    </Group>
  );
}

/** Shows an error message and its remediation hint. */
export function Problem({ error }: { readonly error: Error }) {
  const hint = error instanceof Refusal ? error.hint : undefined;
  return (
    <Notice tone="bad" role="alert" title={<Sentence>{error.message}</Sentence>}>
      {hint !== undefined && (
        <Text size="sm">
          <Sentence>{hint}</Sentence>
        </Text>
      )}
    </Notice>
  );
}
