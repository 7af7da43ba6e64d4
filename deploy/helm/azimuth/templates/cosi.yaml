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
# The sidecar writes the credentials into the namespace of each application.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: { name: {{ $class }}-cosi }
rules:
  - apiGroups: [objectstorage.k8s.io]
    resources: [buckets, buckets/status, bucketaccesses, bucketaccesses/status, bucketclaims, bucketclaims/status]
    verbs: [get, list, watch, update]
  - { apiGroups: [objectstorage.k8s.io], resources: [bucketclasses, bucketaccessclasses], verbs: [get, list, watch] }
  - { apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get, create, update] }
  - { apiGroups: [''], resources: [secrets], verbs: [get, create, update, delete] }
  - { apiGroups: [''], resources: [events], verbs: [create, patch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: {{ $class }}-cosi }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $class }}-cosi }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}, namespace: {{ .Release.Namespace | quote }} }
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
          args: [cosi, --name={{ $driver }}, "--endpoint=http://{{ include "azimuth.host" . }}:9000"]
          {{- include "azimuth.container" . | nindent 10 }}
          resources: {{ toJson .Values.controller.resources }}
          volumeMounts: [{ name: socket, mountPath: /var/lib/cosi }]
        - name: sidecar
          image: {{ .Values.cosi.sidecarImage }}
          {{- include "azimuth.restricted" . | nindent 10 }}
          env:
            - { name: POD_NAMESPACE, value: {{ .Release.Namespace | quote }} }
          resources: {{ toJson .Values.controller.resources }}
          volumeMounts: [{ name: socket, mountPath: /var/lib/cosi }]
      volumes: [{ name: socket, emptyDir: {} }]
{{- end }}
