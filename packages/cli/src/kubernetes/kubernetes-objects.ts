/** The fields of Kubernetes objects that Azimuth reads, and the labels that the chart sets. */

export const ZONE_LABEL = 'azimuth/zone';
export const COMPONENT_LABEL = 'app.kubernetes.io/component';

type Texts = Readonly<Record<string, string>>;

export interface KubernetesObject {
  readonly metadata: {
    readonly name: string;
    readonly uid: string;
    readonly resourceVersion?: string;
    readonly generation?: number;
    readonly deletionTimestamp?: string;
    readonly labels: Texts;
    readonly annotations?: Texts;
    readonly ownerReferences?: readonly { readonly uid: string }[];
  };
  readonly spec: object;
}

export interface Pod extends KubernetesObject {
  readonly spec: {
    readonly nodeName?: string;
    readonly shareProcessNamespace?: boolean;
    readonly containers: readonly { readonly image: string; readonly securityContext: object }[];
  };
  readonly status: {
    readonly conditions?: readonly { readonly type: string; readonly status: string }[];
    readonly containerStatuses?: readonly { readonly state: { readonly running?: object } }[];
  };
}

/** A StatefulSet or a Deployment. */
export interface Workload extends KubernetesObject {
  readonly spec: { readonly replicas: number };
  readonly status: {
    readonly observedGeneration?: number;
    readonly updateRevision?: string;
    readonly replicas?: number;
    readonly readyReplicas?: number;
    readonly updatedReplicas?: number;
  };
}

export interface Claim extends KubernetesObject {
  readonly spec: { readonly resources: { readonly requests: { readonly storage: string } } };
  readonly status: { readonly phase: string };
}

export interface Resources {
  readonly pods: Pod;
  readonly persistentvolumeclaims: Claim;
  readonly statefulsets: Workload;
  readonly deployments: Workload;
  readonly poddisruptionbudgets: KubernetesObject;
}

export function isPodReady({ metadata, status }: Pod): boolean {
  const ready = status.conditions?.find(({ type }) => type === 'Ready');
  return ready?.status === 'True' && metadata.deletionTimestamp === undefined;
}
