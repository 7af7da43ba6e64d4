import {
  Button,
  Center,
  Code,
  Divider,
  Group,
  Paper,
  PasswordInput,
  Stack,
  Text,
  TextInput,
  Title,
} from '@mantine/core';
import { useDocumentTitle } from '@mantine/hooks';
import { useMutation } from '@tanstack/react-query';

import { callConsole, Refusal } from './api/call';
import { useParameters } from './parts/address';
import { Problem } from './parts/text';

const SIGN_ON_FAILED = new Refusal(
  'SignOn',
  'The single sign-on has failed.',
  'Try again. The log of the gateway has the reason.',
);

export function SignIn({ signOn }: { readonly signOn: string | null }) {
  useDocumentTitle('Sign in · Azimuth');
  const hasFailed = useParameters().get('sign-on') === 'failed';
  const signIn = useMutation({
    // Load a new page, to clear the secret key and any earlier user's data from memory.
    mutationFn: async (form: FormData | null) => {
      if (form === null) location.assign(await callConsole<string>('POST', 'sign-on'));
      else
        await callConsole('POST', 'session', Object.fromEntries(form)).then(() =>
          location.reload(),
        );
    },
  });
  const error = signIn.error ?? (hasFailed ? SIGN_ON_FAILED : null);
  return (
    <Center component="main" mih="100vh" p="md">
      <Paper withBorder p="xl" w={420} maw="100%" shadow="sm">
        <form
          onSubmit={(event) => {
            event.preventDefault();
            signIn.mutate(new FormData(event.currentTarget));
          }}
        >
          <Stack>
            <Group gap="sm">
              <img src="/icon.svg" width={36} height={36} alt="" />
              <Title order={1} size="h2">
                Sign in to Azimuth
              </Title>
            </Group>
            <TextInput
              name="accessKeyId"
              label="Access key"
              autoComplete="username"
              required
              withAsterisk={false}
              autoFocus
            />
            <PasswordInput
              name="secretKey"
              label="Secret key"
              autoComplete="current-password"
              required
              withAsterisk={false}
            />
            {error !== null && <Problem error={error} />}
            <Button type="submit" loading={signIn.isPending}>
              Sign in
            </Button>
            {signOn !== null && (
              <>
                <Divider label="or" />
                <Button variant="default" onClick={() => signIn.mutate(null)}>
                  Continue with {signOn}
                </Button>
              </>
            )}
            <Text size="xs" c="dimmed">
              Use your S3 keys. On a server, <Code>azimuth server credentials</Code> prints those of
              the root.
            </Text>
          </Stack>
        </form>
      </Paper>
    </Center>
  );
}
