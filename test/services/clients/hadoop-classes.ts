import { fromMaven } from '../service';

/** Installs Hadoop with S3A, and returns its class path. */
export function hadoopClasses(): string {
  return fromMaven(
    'hadoop-3.5.0',
    ...['aws', 'client-api', 'client-runtime'].map((n) => `org.apache.hadoop:hadoop-${n}:3.5.0`),
    // hadoop-aws needs it, and the client has it only under another name.
    'org.apache.commons:commons-lang3:3.18.0',
  );
}
