import { fromMaven } from '../service';

/** Installs Hadoop with S3A, and returns its class path. */
export function hadoopClasses(): string {
  return fromMaven(
    'hadoop-3.5.0',
    ...['aws', 'client-api', 'client-runtime'].map((n) => `org.apache.hadoop:hadoop-${n}:3.5.0`),
    // hadoop-aws needs this library, and the Hadoop client has only a shaded copy.
    'org.apache.commons:commons-lang3:3.18.0',
  );
}
