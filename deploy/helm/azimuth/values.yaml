# `npm run generate chart` writes README.md and values.schema.json from this file.

# One StatefulSet for each zone: one zone, or three and more. Each has `name`, `replicas` and optionally `storageClassName` and `nodeSelector`. Without a selector, the name is the value of the node label `topology.kubernetes.io/zone`.
zones:
  - { name: zone-a, replicas: 1 }
  - { name: zone-b, replicas: 1 }
  - { name: zone-c, replicas: 1 }
# The S3 region. Fixed at installation.
region: us-east-1
# Data shards + parity shards. Fixed at installation. 4+2 needs two disks in each of three zones.
profile: 2+1

image:
  # The image repository. Build the image from deploy/Dockerfile and push it to your registry.
  repository: localhost/azimuth
  # The image tag. Default: the appVersion of the chart.
  tag: ''
  # The `imagePullPolicy` of the containers.
  pullPolicy: IfNotPresent
  # The `imagePullSecrets` of the pods.
  pullSecrets: []

# A Secret with the key `clusterSecret`, and optionally `rootKey`, `accessKey` and `secretKey`. Without it, the chart creates one. Argo CD and `helm template` need your own.
existingSecret: ''
# A Secret with the root credentials in `accessKey` and `secretKey`. Default: the Secret that holds `clusterSecret`.
rootCredentialsSecret: ''

# The storage class of zones without their own. It should have `volumeBindingMode: WaitForFirstConsumer`.
storageClassName: ''
disks:
  # Volumes for shards in each pod. Fixed at installation.
  count: 1
  # Size of each shard volume. When you raise it, the controller expands the claims.
  size: 100Gi
metadata:
  # Size of each pod's volume for metadata and objects of up to 8 KiB. It can be expanded.
  size: 20Gi
  # Runs the metadata nodes in pods of their own. Fixed at installation.
  separate: false
gateways:
  # Serves S3 from one Deployment in each zone, instead of the servers.
  separate: false
  # Separate gateway pods in each zone.
  replicas: 2
  # Leaves `replicas` out of the Deployments, so that an autoscaler can own that field.
  autoscaled: false

# Resource requests and limits of each server, gateway and metadata pod.
resources:
  requests: { cpu: 500m, memory: 1Gi }
  limits: { memory: 4Gi }
# Accepts requests that MinIO accepts and AWS rejects, without granting more access. See docs/from-minio.md.
minioCompatibility: false
# Further settings of `azimuth server`, as in its `--config` file.
settings: {}
# Extra environment variables, as `env` of a container. Use them for settings with secrets.
extraEnv: []
# Extra volumes, as `volumes` of a pod.
extraVolumes: []
# Extra mounts, as `volumeMounts` of a container.
extraVolumeMounts: []
# Pod annotations. A change restarts the pods, zone by zone.
podAnnotations: {}
# An existing ServiceAccount for servers and gateways, such as one with an IAM role for AWS KMS.
serviceAccountName: ''
# Further tolerations of all pods.
tolerations: []
# The priority class of all pods.
priorityClassName: ''
# How long a pod may take to replay its log.
startupSeconds: 1800
# The DNS domain of the Kubernetes cluster.
clusterDomain: cluster.local

service:
  # Type of the S3 Service. Its port is 9000 or, with TLS, 9443. The console has 9005.
  type: ClusterIP
  # `SingleStack` keeps the Service to the primary IP family of a dual-stack cluster.
  ipFamilyPolicy: PreferDualStack
  # Annotations of the S3 Service, for example to configure a load balancer.
  annotations: {}

tls:
  # A `kubernetes.io/tls` Secret for HTTPS. Pods load a renewed certificate without a restart.
  existingSecret: ''
  # An `issuerRef` of cert-manager, which then creates the TLS Secret.
  issuerRef: {}
  # DNS names in the cert-manager certificate, besides those of the Service.
  dnsNames: []
  # Keeps plain HTTP at port 9000 open beside HTTPS.
  keepPlainPort: false

controller:
  # Upgrades one zone at a time. Without it, an upgrade restarts all zones at once. A cluster with one zone has none.
  enabled: true
  # Resource requests and limits of the controller and the COSI driver.
  resources:
    requests: { cpu: 50m, memory: 128Mi }
    limits: { memory: 1Gi }

gameDay:
  # Allows `azimuth cluster gameday --kubernetes` to kill and freeze servers.
  enabled: false

cosi:
  # Serves BucketClaims and BucketAccesses. Needs the CRDs and the controller of COSI v1alpha1.
  enabled: false
  # A Secret with `accessKey` and `secretKey` of an account for the driver. Default: the name of the driver's Deployment.
  credentialsSecret: ''
  # The namespaces of applications with BucketAccesses. The driver can read and write Secrets only there.
  namespaces: []
  # The provisioner sidecar of the COSI project.
  sidecarImage: gcr.io/k8s-staging-sig-storage/objectstorage-sidecar:v20240513-v0.1.0-35-gefb3255

networkPolicy:
  # Opens the internal ports only to the pods of this release.
  enabled: true
  # Peers that may use S3 and the console, as `from` of an ingress rule. Default: all.
  clients: []
  # Peers that may read the metrics.
  monitors:
    - namespaceSelector: {}

monitoring:
  # Creates a ServiceMonitor, a PrometheusRule and a ConfigMap with the Grafana dashboard.
  enabled: false
  # Labels by which your Prometheus selects the monitoring resources.
  labels: {}
  # Where you publish the directory docs/. The alerts link to their runbooks there.
  docsUrl: docs

# Not used. Helm passes it to every subchart.
global: {}
