{{- if .Values.cosi.enabled }}
{{- $name := print (include "azimuth.name" .) "-cosi" }}
{{- $class := print .Release.Namespace "-" (include "azimuth.name" .) }}
{{- $driver := print $class ".azimuth" }}
{{- $metadata := include "azimuth.metadata" (list . "-cosi") | nindent 2 }}
apiVersion: objectstorage.k8s.io/v1alpha1
kind: BucketClass
metadata: { name: {{ $class }} }
driverName: {{ $driver }}
deletionPolicy: Retain
---
apiVersion: objectstorage.k8s.io/v1alpha1
kind: BucketAccessClass
metadata: { name: {{ $class }} }
driverName: {{ $driver }}
authenticationType: Key
---
apiVersion: v1
kind: ServiceAccount
metadata: {{- $metadata }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: { name: {{ $class }}-cosi }
rules:
  - apiGroups: [objectstorage.k8s.io]
    resources: [buckets, buckets/status, bucketaccesses, bucketaccesses/status, bucketclaims, bucketclaims/status]
    verbs: [get, list, watch, update]
  - { apiGroups: [objectstorage.k8s.io], resources: [bucketclasses, bucketaccessclasses], verbs: [get, list, watch] }
  - { apiGroups: [''], resources: [events], verbs: [create, patch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: {{ $class }}-cosi }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $class }}-cosi }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}, namespace: {{ .Release.Namespace | quote }} }
{{- /* The sidecar holds its lease here, and writes credentials into the namespaces of applications. */}}
{{- range prepend (uniq .Values.cosi.namespaces) .Release.Namespace }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: {{ $class }}-cosi, namespace: {{ quote . }} }
rules:
  {{- if eq . $.Release.Namespace }}
  - { apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get, create, update] }
  {{- else }}
  - { apiGroups: [''], resources: [secrets], verbs: [get, create, update, delete] }
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: {{ $class }}-cosi, namespace: {{ quote . }} }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $class }}-cosi }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}, namespace: {{ $.Release.Namespace | quote }} }
{{- end }}
---
apiVersion: apps/v1
kind: Deployment
metadata: {{- $metadata }}
spec:
  selector:
    matchLabels: &labels
      {{- include "azimuth.selector" . | nindent 6 }}
      app.kubernetes.io/component: cosi
  template:
    metadata:
      labels: *labels
    spec:
      {{- include "azimuth.pod" . | nindent 6 }}
      {{- include "azimuth.tolerations" (list . false) | nindent 6 }}
      serviceAccountName: {{ $name }}
      containers:
        - name: azimuth
          args: [cosi, --name={{ $driver }}, "--endpoint={{ include "azimuth.endpoint" . }}"]
          {{- include "azimuth.image" . | nindent 10 }}
          env:
            - { name: AZIMUTH_REGION, value: {{ .Values.region | quote }} }
            {{- $credentials := .Values.cosi.credentialsSecret | default $name }}
            - { name: AZIMUTH_ACCESS_KEY, valueFrom: { secretKeyRef: { name: {{ $credentials }}, key: accessKey } } }
            - { name: AZIMUTH_SECRET_KEY, valueFrom: { secretKeyRef: { name: {{ $credentials }}, key: secretKey } } }
            {{- if include "azimuth.tlsSecret" . }}
            - { name: NODE_EXTRA_CA_CERTS, value: /trust/ca.crt }
            {{- end }}
          resources: {{ toJson .Values.controller.resources }}
          volumeMounts: [{ name: socket, mountPath: /var/lib/cosi }, { name: trust, mountPath: /trust }]
        - name: sidecar
          image: {{ .Values.cosi.sidecarImage }}
          {{- include "azimuth.restricted" . | nindent 10 }}
          env:
            - { name: POD_NAMESPACE, value: {{ .Release.Namespace | quote }} }
          resources: {{ toJson .Values.controller.resources }}
          volumeMounts: [{ name: socket, mountPath: /var/lib/cosi }]
      volumes: [{ name: socket, emptyDir: {} }, {{ include "azimuth.trustVolume" . }}]
{{- end }}
