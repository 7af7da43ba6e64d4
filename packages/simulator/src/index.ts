export { Scheduler, SimulatedProcess } from './host/scheduler';
