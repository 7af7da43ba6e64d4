import { Textarea } from '@mantine/core';
import { useDebouncedValue } from '@mantine/hooks';
import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';

import { callConsole } from '../api/call';
import { State } from './text';

const CHECK_AFTER_MS = 300;

interface PolicyEditorProps {
  readonly name: string;
  readonly label: string;
  readonly initial: string;
  readonly bucket: string | undefined;
}

/** A policy text area that the gateway validates as the user types. */
export function PolicyEditor({ name, label, initial, bucket }: PolicyEditorProps) {
  const [text, setText] = useState(initial);
  const [policy] = useDebouncedValue(text, CHECK_AFTER_MS);
  const check = useQuery({
    queryKey: ['check-policy', bucket, policy],
    queryFn: () => {
      // Parse locally first, because the browser's syntax error includes the position.
      JSON.parse(policy);
      return callConsole('POST', 'check-policy', { policy, bucket });
    },
    gcTime: 0,
  });
  return (
    <div>
      <Textarea
        name={name}
        label={label}
        value={text}
        onChange={(event) => setText(event.target.value)}
        rows={16}
        resize="vertical"
        spellCheck={false}
        styles={{ input: { fontFamily: 'var(--mantine-font-family-monospace)', color: 'inherit' } }}
        error={check.error?.message}
      />
      {check.isSuccess && <State tone="good">The policy is valid.</State>}
    </div>
  );
}

export function policyOf(statement: object): string {
  return JSON.stringify({ Version: '2012-10-17', Statement: [statement] }, null, 2);
}
