import { createContext, use } from 'react';

export interface User {
  readonly kind: 'root' | 'user' | 'assumed-role';
  readonly name: string;
  readonly arn: string;
  readonly accountId: string;
  readonly region: string;
  /** True if the user is in the cluster's root account. Policies still decide the access. */
  readonly mayBeOperator: boolean;
}

export interface SessionState {
  readonly user: User | null;
  /** The name of the identity provider; null without one. */
  readonly signOn: string | null;
}

export const UserContext = createContext<User | null>(null);
export const OperatorContext = createContext(false);

export function useUser(): User {
  const user = use(UserContext);
  if (user === null) throw new Error('nobody has signed in');
  return user;
}

/** Whether the signed-in user may see the cluster overview. */
export function useIsOperator(): boolean {
  return use(OperatorContext);
}
