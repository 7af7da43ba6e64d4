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

/** Lets the gateway check a policy while somebody types it. */
export function PolicyEditor({ name, label, initial, bucket }: PolicyEditorProps) {
  const [text, setText] = useState(initial);
  const [policy] = useDebouncedValue(text, CHECK_AFTER_MS);
  const check = useQuery({
    queryKey: ['check-policy', bucket, policy],
    queryFn: () => {
      // The browser says where the syntax is wrong.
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
