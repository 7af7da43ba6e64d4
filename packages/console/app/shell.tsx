import {
  ActionIcon,
  AppShell,
  Burger,
  Button,
  Group,
  NavLink,
  Text,
  useComputedColorScheme,
  useMantineColorScheme,
} from '@mantine/core';
import { useDisclosure, useMediaQuery } from '@mantine/hooks';
import {
  Database,
  Flame,
  Gauge,
  Import,
  KeyRound,
  LockKeyhole,
  Moon,
  ScrollText,
  Sun,
  User,
  Users,
} from 'lucide-react';
import { Link, Redirect, Route, Switch, useLocation } from 'wouter';

import { useOverview } from './api/admin';
import type { Overview } from './api/admin';
import { callConsole, hasCode } from './api/call';
import { OperatorContext, useUser } from './api/session';
import { BucketPage } from './buckets/bucket-page';
import { BucketsPage } from './buckets/buckets-page';
import { GameDayPage } from './cluster/game-day-page';
import { ImportPage } from './cluster/import-page';
import { OverviewPage, TONES } from './cluster/overview-page';
import { Transfers } from './objects/transfers';
import { useOpenDialog } from './parts/dialog';
import { Empty, Loaded, Page } from './parts/layout';
import { Name, PageLink, Problem, State } from './parts/text';
import { AccessKeysPage } from './people/access-keys';
import { HoldersPage } from './people/holders-page';
import { KmsPage } from './people/kms-page';
import { PoliciesPage } from './people/policies-page';

const LINKS = [
  ['/overview', 'Overview', Gauge],
  ['/buckets', 'Buckets', Database],
  ['/users', 'Users', User],
  ['/groups', 'Groups', Users],
  ['/policies', 'Policies', ScrollText],
  ['/access-keys', 'Access keys', KeyRound],
  ['/kms-keys', 'KMS keys', LockKeyhole],
  ['/import', 'Import', Import],
  ['/game-day', 'Game day', Flame],
] as const;

export function Shell() {
  const [isOpen, menu] = useDisclosure(false);
  const isNarrow = useMediaQuery('(max-width: 47.99em)');
  const [path] = useLocation();
  // Poll slowly, except on the overview page.
  const { data: overview, isError } = useOverview(path === '/overview' ? undefined : 30_000);
  const isOperator = overview != null || isError;
  const isShown = (to: string): boolean =>
    to === '/game-day'
      ? overview?.hasGameDay === true
      : !['/overview', '/import'].includes(to) || isOperator;
  return (
    <OperatorContext value={isOperator}>
      <AppShell
        header={{ height: 56 }}
        navbar={{ width: 200, breakpoint: 'sm', collapsed: { mobile: !isOpen } }}
        padding="md"
        transitionDuration={0}
      >
        <AppShell.Header>
          <Group h="100%" px="md" gap="sm" wrap="nowrap">
            <Burger
              opened={isOpen}
              onClick={menu.toggle}
              hiddenFrom="sm"
              size="sm"
              aria-label="Menu"
            />
            <Header overview={overview ?? null} />
          </Group>
        </AppShell.Header>
        <AppShell.Navbar p="xs" inert={isNarrow && !isOpen}>
          {LINKS.filter(([to]) => isShown(to)).map(([to, label, Icon]) => (
            <NavLink
              key={to}
              component={Link}
              href={to}
              label={label}
              leftSection={<Icon size={18} aria-hidden />}
              aria-current={path.startsWith(to) ? 'page' : undefined}
              variant="filled"
              bdrs="md"
              onClick={menu.close}
            />
          ))}
        </AppShell.Navbar>
        <AppShell.Main>
          <Switch>
            <Route path="/">
              <Loaded query={{ data: isError ? null : overview, error: null }}>
                {() => <Redirect to={isOperator ? '/overview' : '/buckets'} replace />}
              </Loaded>
            </Route>
            <Route path="/overview" component={OverviewPage} />
            <Route path="/buckets" component={BucketsPage} />
            <Route path="/buckets/:bucket/:tab?">
              {({ bucket, tab }) => <BucketPage key={bucket} bucket={bucket} tab={tab} />}
            </Route>
            <Route path="/users">
              <HoldersPage kind="User" />
            </Route>
            <Route path="/groups">
              <HoldersPage kind="Group" />
            </Route>
            <Route path="/policies" component={PoliciesPage} />
            <Route path="/access-keys" component={AccessKeysPage} />
            <Route path="/kms-keys" component={KmsPage} />
            <Route path="/import" component={ImportPage} />
            <Route path="/game-day" component={GameDayPage} />
            <Route>
              <Page title="There is no such page">
                <Empty>
                  <PageLink to="/">Go to the start.</PageLink>
                </Empty>
              </Page>
            </Route>
          </Switch>
          <Transfers />
        </AppShell.Main>
      </AppShell>
    </OperatorContext>
  );
}

function Header({ overview }: { readonly overview: Overview | null }) {
  const [user, openDialog] = [useUser(), useOpenDialog()];
  const { toggleColorScheme } = useMantineColorScheme();
  const isDark = useComputedColorScheme() === 'dark';
  const signOut = (): Promise<void> =>
    callConsole('DELETE', 'session').then(
      () => location.assign('/'),
      (error: unknown) => {
        if (hasCode(error, /^UNAUTHENTICATED$/)) return;
        openDialog({
          title: 'The cluster has not recorded the sign-out',
          text: <Problem error={error as Error} />,
        });
      },
    );
  return (
    <>
      <img src="/icon.svg" width={28} height={28} alt="" />
      <Text fw={700} size="lg">
        Azimuth
      </Text>
      <Group gap="sm" visibleFrom="xs" wrap="nowrap">
        <Text c="dimmed" size="sm">
          {user.region}
        </Text>
        {overview !== null && (
          <State tone={TONES[overview.health.level]}>{overview.health.level}</State>
        )}
      </Group>
      <Text size="sm" ml="auto" truncate title={user.arn}>
        <Name>{user.name}</Name>
      </Text>
      <ActionIcon
        variant="default"
        size={30}
        onClick={toggleColorScheme}
        aria-label={isDark ? 'Light colours' : 'Dark colours'}
      >
        {isDark ? <Sun size={16} /> : <Moon size={16} />}
      </ActionIcon>
      <Button variant="default" size="xs" flex="none" onClick={() => void signOut()}>
        Sign out
      </Button>
    </>
  );
}
