export { Dispatcher } from './dispatcher';
export type { Subscription } from './dispatcher';
export { listenerLine, namesItsEvents, testMessage } from './messages';
export { notificationConsumer, Notifier } from './notifier';
export { PROTOCOLS } from './brokers/connect';
export { targetPurpose, TargetRegistry, Targets } from './targets';
export type { TargetRecord } from './targets';
export { describeFailure } from './brokers/broker';
