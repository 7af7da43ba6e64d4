import '@mantine/core/styles.css';
import 'uplot/dist/uPlot.min.css';
import './app.css';

import { Center, createTheme, MantineProvider, Table } from '@mantine/core';
import { useWindowEvent } from '@mantine/hooks';
import { QueryClient, QueryClientProvider, useQuery } from '@tanstack/react-query';
import { setNonce } from 'get-nonce';
import { createRoot } from 'react-dom/client';

import { callConsole, hasCode, SESSION_ENDED } from './api/call';
import { UserContext } from './api/session';
import type { SessionState } from './api/session';
import { Dialogs } from './parts/dialog';
import { Loaded } from './parts/layout';
import { Shell } from './shell';
import { SignIn } from './sign-in';

const RETRIES_MAX = 3;

const client = new QueryClient({
  defaultOptions: {
    // Retry connection failures: the next attempt may reach a gateway in another zone.
    queries: {
      retry: (count, error) => count < RETRIES_MAX && hasCode(error, /^Unreachable$/),
      retryDelay: 500,
      networkMode: 'always',
    },
    mutations: { networkMode: 'always' },
  },
});

const theme = createTheme({
  primaryColor: 'indigo',
  primaryShade: { light: 8, dark: 8 },
  colors: {
    red: [
      '#fff5f5',
      '#ffe3e3',
      '#ffc9c9',
      '#ffa8a8',
      '#ff8787',
      '#ff6b6b',
      '#fa5252',
      '#e03131',
      '#c02626',
      '#a61e1e',
    ],
  },
  defaultRadius: 'md',
  respectReducedMotion: true,
  components: {
    // Mantine renders dialog titles as `header`, but ARIA allows one banner landmark per page.
    ModalHeader: { defaultProps: { component: 'div' } },
    DrawerHeader: { defaultProps: { component: 'div' } },
    ModalTitle: { defaultProps: { fw: 700 } },
    DrawerTitle: { defaultProps: { fw: 700 } },
    CloseButton: { defaultProps: { 'aria-label': 'Close' } },
    Table: Table.extend({ defaultProps: { verticalSpacing: 6 } }),
  },
});

function App() {
  const session = useQuery({
    queryKey: ['session'],
    queryFn: () => callConsole<SessionState>('GET', 'session'),
  });
  useWindowEvent(SESSION_ENDED, () => void session.refetch());
  const { data } = session;
  if (data === undefined)
    return (
      <Center component="main" h="100vh">
        <Loaded query={session}>{() => null}</Loaded>
      </Center>
    );
  if (data.user === null) return <SignIn signOn={data.signOn} />;
  return (
    <UserContext value={data.user}>
      <Dialogs>
        <Shell />
      </Dialogs>
    </UserContext>
  );
}

// The Content Security Policy allows only style elements that carry this nonce.
const nonce = document.currentScript?.nonce ?? '';
setNonce(nonce);
createRoot(document.getElementById('app') as HTMLElement).render(
  <MantineProvider theme={theme} defaultColorScheme="auto" getStyleNonce={() => nonce}>
    <QueryClientProvider client={client}>
      <App />
    </QueryClientProvider>
  </MantineProvider>,
);
