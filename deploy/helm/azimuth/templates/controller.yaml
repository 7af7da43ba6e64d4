{{- if include "azimuth.hasController" . }}
{{- $name := print (include "azimuth.name" .) "-controller" }}
{{- $metadata := include "azimuth.metadata" (list . "-controller") | nindent 2 }}
apiVersion: v1
kind: ServiceAccount
metadata: {{- $metadata }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- $metadata }}
rules:
  - { apiGroups: [apps], resources: [statefulsets, deployments], verbs: [list] }
  - { apiGroups: [''], resources: [pods], verbs: [list, delete] }
  - { apiGroups: [''], resources: [persistentvolumeclaims], verbs: [list, patch] }
  - { apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [list, create] }
  - { apiGroups: [policy], resources: [poddisruptionbudgets], resourceNames: [{{ $name }}], verbs: [update] }
  {{- if .Values.gameDay.enabled }}
  - { apiGroups: [''], resources: [pods/ephemeralcontainers], verbs: [patch] }
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- $metadata }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }} }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}, namespace: {{ .Release.Namespace | quote }} }
---
apiVersion: apps/v1
kind: Deployment
metadata: {{- $metadata }}
    app.kubernetes.io/component: controller
spec:
  selector:
    matchLabels: &labels
      {{- include "azimuth.selector" . | nindent 6 }}
      app.kubernetes.io/component: controller
  template:
    metadata:
      labels: *labels
    spec:
      {{- include "azimuth.pod" . | nindent 6 }}
      {{- include "azimuth.tolerations" (list . false) | nindent 6 }}
      serviceAccountName: {{ $name }}
      containers:
        - name: azimuth
          args: [rollout, controller]
          {{- include "azimuth.container" . | nindent 10 }}
            - { name: AZIMUTH_RELEASE, value: {{ .Release.Name | quote }} }
            - { name: AZIMUTH_ENDPOINT, value: "http://{{ include "azimuth.host" . }}:9000" }
          livenessProbe:
            httpGet: { path: /livez, port: 9004 }
            timeoutSeconds: 5
            failureThreshold: 9
          readinessProbe:
            httpGet: { path: /readyz, port: 9004 }
            periodSeconds: 2
            timeoutSeconds: 2
          resources: {{ toJson .Values.controller.resources }}
          volumeMounts: {{ append .Values.extraVolumeMounts (dict "name" "data" "mountPath" "/data") | toJson }}
      volumes: {{ append .Values.extraVolumes (dict "name" "data" "emptyDir" dict) | toJson }}
{{- end }}
