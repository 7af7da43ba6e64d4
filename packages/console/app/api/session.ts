import { createContext, use } from 'react';

export interface User {
  readonly kind: 'root' | 'user' | 'assumed-role';
  readonly name: string;
  readonly arn: string;
  readonly accountId: string;
  readonly region: string;
  /** True in the account of the cluster. The policies decide the rest. */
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

/** True for somebody who may see the state of the cluster. */
export function useIsOperator(): boolean {
  return use(OperatorContext);
}
