/** The dialog behind every mutation: it takes input, shows errors and refetches the page data. */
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
  /** The input type; text by default. A checkbox's value is `on` or empty. */
  readonly type?: 'number' | 'password' | 'checkbox' | 'policy' | 'datetime-local';
  /** The options of a drop-down field, with optional labels. */
  readonly choices?: readonly (string | { value: string; label: string })[];
  readonly initial?: string;
  readonly about?: string;
  readonly isOptional?: boolean;
  /** The bucket that a `policy` field is validated for. Absent for an IAM policy. */
  readonly bucket?: string;
}

export interface DialogSpec<Name extends string = string> {
  readonly title: string;
  readonly text?: ReactNode;
  readonly fields?: Readonly<Record<Name, Field>>;
  /** The submit button's label. A dialog without `run` has no submit button. */
  readonly action?: string;
  readonly isDangerous?: boolean;
  /** Runs on submit. If it returns an element, the dialog shows it instead of closing. */
  readonly run?: (values: Readonly<Record<Name, string>>, work: Work) => Promise<unknown>;
}

/** Cancellation and progress reporting for a dialog's long-running action. */
export interface Work {
  /** Aborts when the dialog closes. */
  readonly signal: AbortSignal;
  readonly report: (progress: string) => void;
}

const DialogContext = createContext<(dialog: DialogSpec) => void>(() => undefined);

export function useOpenDialog() {
  return use(DialogContext) as <Name extends string>(dialog: DialogSpec<Name>) => void;
}

const RefuseContext = createContext<(isRefused: boolean) => void>(() => undefined);

/** Lets a dialog's content disable the submit button. */
export function useRefused(isRefused: boolean): void {
  const setRefused = use(RefuseContext);
  useEffect(() => setRefused(isRefused), [setRefused, isRefused]);
}

export function Dialogs({ children }: { readonly children: ReactNode }) {
  const [dialog, setDialog] = useState<DialogSpec | null>(null);
  const close = (): void => setDialog(null);
  return (
    <DialogContext value={setDialog}>
      {children}
      <Modal
        opened={dialog !== null}
        onClose={close}
        title={visible(dialog?.title ?? '')}
        size="lg"
        zIndex={300}
        closeOnClickOutside={false}
      >
        {dialog !== null && <Form key={dialog.title} dialog={dialog} close={close} />}
      </Modal>
    </DialogContext>
  );
}

function useChange({ fields = {}, run }: DialogSpec, close: () => void) {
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

function Form({ dialog, close }: { readonly dialog: DialogSpec; readonly close: () => void }) {
  const { text, fields = {}, action, isDangerous = false, run } = dialog;
  const { change, progress } = useChange(dialog, close);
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

interface DialogButtonProps<Name extends string> {
  readonly dialog: DialogSpec<Name>;
  readonly isPrimary?: boolean;
  readonly icon?: ReactNode;
  /** The button label. Defaults to the dialog title. */
  readonly children?: ReactNode;
}

export function DialogButton<Name extends string>({
  dialog,
  isPrimary = false,
  icon,
  children,
}: DialogButtonProps<Name>) {
  const openDialog = useOpenDialog();
  return (
    <Button
      variant={isPrimary ? 'filled' : 'default'}
      size={isPrimary ? 'sm' : 'xs'}
      leftSection={icon}
      onClick={() => openDialog(dialog)}
    >
      {children ?? dialog.title}
    </Button>
  );
}
