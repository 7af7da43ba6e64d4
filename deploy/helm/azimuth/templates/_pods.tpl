{{/* Fields of every pod. They meet the restricted Pod Security Standard. */}}
{{- define "azimuth.pod" -}}
# The variables for a Service named azimuth would look like settings: AZIMUTH_PORT.
enableServiceLinks: false
imagePullSecrets: {{ toJson .Values.image.pullSecrets }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ . }}
{{- end }}
securityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
{{- end }}

{{/* Tolerations. Takes the root, and true for a pod with disks, which must stay on its node. */}}
{{- define "azimuth.tolerations" -}}
tolerations:
  {{- range list "unreachable" "not-ready" }}
  - key: node.kubernetes.io/{{ . }}
    operator: Exists
    effect: NoExecute
    {{- if not (last $) }}
    tolerationSeconds: 10
    {{- end }}
  {{- end }}
  {{- range (first .).Values.tolerations }}
  - {{ toJson . }}
  {{- end }}
{{- end }}

{{- define "azimuth.restricted" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end }}

{{/* Fields of every container with our image. */}}
{{- define "azimuth.image" -}}
image: {{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
{{ include "azimuth.restricted" . }}
{{- end }}

{{/* Fields of a member of the cluster, ending in its variables. Takes root, hasRootKey and hasCredentials. */}}
{{- define "azimuth.container" -}}
{{- $values := .root.Values -}}
{{- $secret := include "azimuth.secret" .root -}}
{{- $credentials := $values.rootCredentialsSecret -}}
{{ include "azimuth.image" .root }}
env:
  - { name: AZIMUTH_DATA, value: /data/azimuth }
  - { name: AZIMUTH_REGION, value: {{ $values.region | quote }} }
  - { name: AZIMUTH_JOIN, value: {{ include "azimuth.founders" .root | quote }} }
  - name: AZIMUTH_CLUSTER_SECRET
    valueFrom: { secretKeyRef: { name: {{ $secret }}, key: clusterSecret } }
  {{- if .hasRootKey }}
  - name: AZIMUTH_ROOT_KEY
    valueFrom: { secretKeyRef: { name: {{ $secret }}, key: rootKey, optional: true } }
  {{- end }}
  {{- if .hasCredentials }}
  - name: AZIMUTH_ACCESS_KEY
    valueFrom: { secretKeyRef: { name: {{ $credentials | default $secret }}, key: accessKey, optional: {{ not $credentials }} } }
  - name: AZIMUTH_SECRET_KEY
    valueFrom: { secretKeyRef: { name: {{ $credentials | default $secret }}, key: secretKey, optional: {{ not $credentials }} } }
  {{- end }}
  - name: POD_NAME
    valueFrom: { fieldRef: { fieldPath: metadata.name } }
  {{- range $values.extraEnv }}
  - {{ toJson . }}
  {{- end }}
{{- end }}

{{/* The volume with which a client of the Service trusts its certificate. It has no private key. */}}
{{- define "azimuth.trustVolume" -}}
{{- with include "azimuth.tlsSecret" . -}}
{ name: trust, secret: { secretName: {{ . }}, optional: true, items: [{ key: ca.crt, path: ca.crt }] } }
{{- else -}}
{ name: trust, emptyDir: {} }
{{- end }}
{{- end }}

{{- define "azimuth.serverSelector" -}}
{{ include "azimuth.selector" .root }}
app.kubernetes.io/component: {{ .component }}
azimuth/zone: {{ .zone.name | quote }}
{{- end }}

{{/* The pod of an `azimuth server`. Takes root, zone, component, roles and the number of disks. */}}
{{- define "azimuth.serverPod" -}}
{{- $values := .root.Values -}}
{{- $isStateful := ne .component "gateway" -}}
{{- $tls := and (contains "gateway" .roles) (include "azimuth.tlsSecret" .root) -}}
{{- $isStatic := hasKey .zone "nodeSelector" -}}
metadata:
  labels:
    {{- include "azimuth.serverSelector" . | nindent 4 }}
  annotations:
    # Each pod has its own copy of the settings. A shared ConfigMap would change the settings of all zones at once.
    azimuth/settings: {{ include "azimuth.settings" .root | quote }}
    {{- range $name, $value := $values.podAnnotations }}
    {{ $name }}: {{ $value | quote }}
    {{- end }}
spec:
  {{- include "azimuth.pod" .root | nindent 2 }}
  {{- include "azimuth.tolerations" (list .root $isStateful) | nindent 2 }}
  {{- with $values.serviceAccountName }}
  serviceAccountName: {{ . | quote }}
  {{- end }}
  automountServiceAccountToken: false
  shareProcessNamespace: {{ $values.gameDay.enabled }}
  terminationGracePeriodSeconds: 70
  {{- with .zone.nodeSelector }}
  nodeSelector: {{ toJson . }}
  {{- end }}
  affinity:
    {{- if not $isStatic }}
    nodeAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        nodeSelectorTerms:
          - matchExpressions:
              - { key: topology.kubernetes.io/zone, operator: In, values: [{{ .zone.name | quote }}] }
    {{- end }}
    podAntiAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          podAffinityTerm:
            topologyKey: kubernetes.io/hostname
            labelSelector:
              matchLabels:
                {{- include "azimuth.serverSelector" . | nindent 16 }}
  containers:
    - name: azimuth
      args:
        - server
        - --config=/settings/settings.json
        {{- if $isStateful }}
        - --name=$(POD_NAME)
        - --host=$(POD_NAME).{{ include "azimuth.peerDomain" .root }}
        {{- end }}
      {{- $hasGateway := contains "gateway" .roles }}
      {{- include "azimuth.container" (dict "root" .root "hasRootKey" $hasGateway "hasCredentials" $hasGateway) | nindent 6 }}
        {{- /* A copy of this pod for a recovery has these variables. It has another name, and no arguments. */}}
        - { name: AZIMUTH_ZONE, value: {{ .zone.name | quote }} }
        - { name: AZIMUTH_ROLES, value: {{ .roles | quote }} }
        - { name: AZIMUTH_LISTEN_HOST, value: "::" }
        {{- if .disks }}
        - { name: AZIMUTH_DISKS, value: "{{ range until .disks }}{{ if . }},{{ end }}/disks/{{ . }}/azimuth{{ end }}" }
        - name: AZIMUTH_IP
          valueFrom: { fieldRef: { fieldPath: status.podIPs } }
        {{- end }}
        {{- if not $isStatic }}
        - name: AZIMUTH_TOPOLOGY_ZONE
          valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } }
        {{- end }}
      ports:
        - { name: s3, containerPort: 9000 }
        - { name: admin, containerPort: 9004 }
        - { name: console, containerPort: 9005 }
        {{- if $tls }}
        - { name: https, containerPort: 9443 }
        {{- end }}
      startupProbe:
        httpGet: { path: /livez, port: admin }
        periodSeconds: 2
        timeoutSeconds: 2
        failureThreshold: {{ div (add1 $values.startupSeconds) 2 }}
      livenessProbe:
        httpGet: { path: /livez, port: admin }
        periodSeconds: 10
        timeoutSeconds: 5
        failureThreshold: 9
      readinessProbe:
        httpGet: { path: /readyz, port: admin }
        periodSeconds: 2
        timeoutSeconds: 2
        failureThreshold: 3
      resources: {{ toJson $values.resources }}
      volumeMounts:
        - { name: data, mountPath: /data }
        - { name: settings, mountPath: /settings, readOnly: true }
        {{- range until .disks }}
        - { name: disk-{{ . }}, mountPath: /disks/{{ . }} }
        {{- end }}
        {{- if $tls }}
        - { name: tls, mountPath: /tls, readOnly: true }
        {{- end }}
        {{- range $values.extraVolumeMounts }}
        - {{ toJson . }}
        {{- end }}
  volumes:
    - name: settings
      downwardAPI:
        items:
          - { path: settings.json, fieldRef: { fieldPath: "metadata.annotations['azimuth/settings']" } }
    {{- if not $isStateful }}
    - { name: data, emptyDir: {} }
    {{- end }}
    {{- if $tls }}
    - { name: tls, secret: { secretName: {{ $tls }} } }
    {{- end }}
    {{- range $values.extraVolumes }}
    - {{ toJson . }}
    {{- end }}
{{- end }}
