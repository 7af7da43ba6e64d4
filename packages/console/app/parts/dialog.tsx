/** Every change goes through one dialog: it asks, shows the error, and reloads the page's data. */
import {
  Button,
  Checkbox,
  Group,
  Modal,
  NativeSelect,
  PasswordInput,
  Stack,
  Text,
  TextInput,
} from '@mantine/core';
import { useMutation, useQueryClient } from '@tanstack/react-query';
import { createContext, isValidElement, use, useEffect, useState } from 'react';
import type { ReactNode } from 'react';

import { PolicyEditor } from './policy-editor';
import { Problem, visible } from './text';

interface Field {
  readonly label: string;
  /** Default: text. A checkbox has the value `on`, or is empty. */
  readonly type?: 'number' | 'password' | 'checkbox' | 'policy' | 'datetime-local';
  /** Values, or values with their labels. */
  readonly choices?: readonly (string | { value: string; label: string })[];
  readonly initial?: string;
  readonly about?: string;
  readonly isOptional?: boolean;
  /** For a policy: its bucket. Without one, it is a policy of IAM. */
  readonly bucket?: string;
}

export interface Question<Name extends string = string> {
  readonly title: string;
  readonly text?: ReactNode;
  readonly fields?: Readonly<Record<Name, Field>>;
  /** The label of the button. Without `run`, the dialog only informs. */
  readonly action?: string;
  readonly isDangerous?: boolean;
  /** When it returns an element, the dialog shows that instead of closing. */
  readonly run?: (values: Readonly<Record<Name, string>>, work: Work) => Promise<unknown>;
}

/** For a change of many steps. */
export interface Work {
  /** Aborts when the dialog closes. */
  readonly signal: AbortSignal;
  readonly report: (progress: string) => void;
}

const AskContext = createContext<(question: Question) => void>(() => undefined);

export function useAsk() {
  return use(AskContext) as <Name extends string>(question: Question<Name>) => void;
}

const RefuseContext = createContext<(isRefused: boolean) => void>(() => undefined);

/** Lets the text of a dialog disable its button. */
export function useRefused(isRefused: boolean): void {
  const setRefused = use(RefuseContext);
  useEffect(() => setRefused(isRefused), [setRefused, isRefused]);
}

export function Dialogs({ children }: { readonly children: ReactNode }) {
  const [question, setQuestion] = useState<Question | null>(null);
  const close = (): void => setQuestion(null);
  return (
    <AskContext value={setQuestion}>
      {children}
      <Modal
        opened={question !== null}
        onClose={close}
        title={visible(question?.title ?? '')}
        size="lg"
        zIndex={300}
        closeOnClickOutside={false}
      >
        {question !== null && <Form key={question.title} question={question} close={close} />}
      </Modal>
    </AskContext>
  );
}

function useChange({ fields = {}, run }: Question, close: () => void) {
  const client = useQueryClient();
  const [[stop], [progress, report]] = [useState(() => new AbortController()), useState('')];
  useEffect(() => () => stop.abort(), [stop]);
  const change = useMutation({
    mutationFn: async (form: FormData) => {
      const values = Object.keys(fields).map((name) => [name, form.get(name) ?? '']);
      return run?.(Object.fromEntries(values) as Record<string, string>, {
        signal: stop.signal,
        report,
      });
    },
    onSuccess: (result) => isValidElement(result) || stop.signal.aborted || close(),
    onSettled: () => void client.invalidateQueries(),
  });
  return { change, progress };
}

function Form({ question, close }: { readonly question: Question; readonly close: () => void }) {
  const { text, fields = {}, action, isDangerous = false, run } = question;
  const { change, progress } = useChange(question, close);
  const [isRefused, setRefused] = useState(false);
  if (isValidElement(change.data) || run === undefined)
    return (
      <Stack>
        {isValidElement(change.data) ? change.data : text}
        <Button variant="default" onClick={close}>
          Close
        </Button>
      </Stack>
    );
  return (
    <form
      onSubmit={(event) => {
        event.preventDefault();
        change.mutate(new FormData(event.currentTarget));
      }}
    >
      <Stack>
        {text !== undefined && (
          <Text component="div" size="sm">
            <RefuseContext value={setRefused}>{text}</RefuseContext>
          </Text>
        )}
        {Object.entries(fields).map(([name, field], at) => (
          <Input key={name} name={name} field={field} isFirst={at === 0} />
        ))}
        {change.error !== null && <Problem error={change.error} />}
        <Group justify="end">
          {change.isPending && (
            <Text size="sm" c="dimmed" mr="auto">
              {progress}
            </Text>
          )}
          <Button variant="default" onClick={close}>
            {change.isPending && progress !== '' ? 'Stop' : 'Cancel'}
          </Button>
          <Button
            type="submit"
            color={isDangerous ? 'red' : undefined}
            loading={change.isPending}
            disabled={isRefused}
          >
            {action}
          </Button>
        </Group>
      </Stack>
    </form>
  );
}

function Input({
  name,
  field,
  isFirst,
}: {
  readonly name: string;
  readonly field: Field;
  readonly isFirst: boolean;
}) {
  const { label, type, choices, initial = '', about, isOptional = false, bucket } = field;
  const props = { name, label, description: about, 'data-autofocus': isFirst || undefined };
  if (type === 'checkbox') return <Checkbox {...props} defaultChecked={initial !== ''} />;
  if (type === 'policy')
    return <PolicyEditor name={name} label={label} initial={initial} bucket={bucket} />;
  if (choices !== undefined)
    return <NativeSelect {...props} data={choices} defaultValue={initial || undefined} />;
  const typed = {
    ...props,
    defaultValue: initial,
    required: !isOptional,
    withAsterisk: false,
    autoComplete: 'off',
  };
  return type === 'password' ? (
    <PasswordInput {...typed} />
  ) : (
    <TextInput {...typed} type={type} step={type === 'number' ? 'any' : undefined} />
  );
}

interface AskButtonProps<Name extends string> {
  readonly question: Question<Name>;
  readonly isPrimary?: boolean;
  readonly icon?: ReactNode;
  /** Default: the title of the question. */
  readonly children?: ReactNode;
}

export function AskButton<Name extends string>({
  question,
  isPrimary = false,
  icon,
  children,
}: AskButtonProps<Name>) {
  const ask = useAsk();
  return (
    <Button
      variant={isPrimary ? 'filled' : 'default'}
      size={isPrimary ? 'sm' : 'xs'}
      leftSection={icon}
      onClick={() => ask(question)}
    >
      {children ?? question.title}
    </Button>
  );
}
