{{- if include "azimuth.hasController" . }}
{{- $name := print (include "azimuth.name" .) "-controller" }}
{{- $metadata := include "azimuth.metadata" (list . "-controller") | nindent 2 }}
{{- $pods := list }}
{{- $claims := list }}
{{- range $index, $zone := .Values.zones }}
{{- range until (int $zone.replicas) }}
{{- $pod := print (include "azimuth.name" $) "-" $zone.name "-" . }}
{{- $pods = append $pods $pod }}
{{- range until (int $.Values.disks.count) }}
{{- $claims = append $claims (print "disk-" . "-" $pod) }}
{{- end }}
{{- end }}
{{- if and $.Values.metadata.separate (lt $index 3) }}
{{- $pods = append $pods (print (include "azimuth.name" $) "-metadata-" $zone.name "-0") }}
{{- end }}
{{- end }}
{{- range $pods }}
{{- $claims = append $claims (print "data-" .) }}
{{- end }}
apiVersion: v1
kind: ServiceAccount
metadata: {{- $metadata }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- $metadata }}
rules:
  - { apiGroups: [apps], resources: [statefulsets, deployments], verbs: [list] }
  - { apiGroups: [''], resources: [pods, persistentvolumeclaims], verbs: [list] }
  {{- /* An empty resourceNames list would allow all names. */}}
  {{- if $pods }}
  - { apiGroups: [''], resources: [pods], resourceNames: {{ toJson $pods }}, verbs: [delete] }
  - { apiGroups: [''], resources: [persistentvolumeclaims], resourceNames: {{ toJson $claims }}, verbs: [patch] }
  {{- if .Values.gameDay.enabled }}
  - { apiGroups: [''], resources: [pods/ephemeralcontainers], resourceNames: {{ toJson $pods }}, verbs: [patch] }
  {{- end }}
  {{- end }}
  - { apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [list, create] }
  - { apiGroups: [policy], resources: [poddisruptionbudgets], resourceNames: [{{ $name }}], verbs: [update] }
  {{- if and .Values.gameDay.enabled .Values.gateways.separate }}
  {{- /* A game day also kills separate gateways, whose pods have random names. */}}
  - { apiGroups: [''], resources: [pods], verbs: [delete] }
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
          {{- /* Uses the 1.0 command form, because image.tag may name that release. */}}
          args: [rollout, controller]
          {{- include "azimuth.container" (dict "root" . "hasRootKey" true "hasCredentials" .Values.gameDay.enabled) | nindent 10 }}
            - { name: AZIMUTH_RELEASE, value: {{ .Release.Name | quote }} }
            {{- if include "azimuth.hasPlainPort" . }}
            - { name: AZIMUTH_ENDPOINT, value: "http://{{ include "azimuth.host" . }}:9000" }
            {{- else if .Values.gameDay.enabled }}
            - { name: AZIMUTH_ENDPOINT, value: {{ include "azimuth.endpoint" . | quote }} }
            - { name: NODE_EXTRA_CA_CERTS, value: /trust/ca.crt }
            {{- end }}
          livenessProbe:
            httpGet: { path: /livez, port: 9004 }
            timeoutSeconds: 5
            failureThreshold: 9
          readinessProbe:
            httpGet: { path: /readyz, port: 9004 }
            periodSeconds: 2
            timeoutSeconds: 2
          resources: {{ toJson .Values.controller.resources }}
          volumeMounts: {{ concat .Values.extraVolumeMounts (list (dict "name" "data" "mountPath" "/data") (dict "name" "trust" "mountPath" "/trust")) | toJson }}
      volumes: {{ concat .Values.extraVolumes (list (dict "name" "data" "emptyDir" dict) (include "azimuth.trustVolume" . | fromYaml)) | toJson }}
{{- end }}
