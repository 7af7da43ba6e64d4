apiVersion: v1
kind: Service
metadata:
  {{- include "azimuth.metadata" (list . "") | nindent 2 }}
  annotations: {{ toJson .Values.service.annotations }}
spec:
  type: {{ .Values.service.type }}
  ipFamilyPolicy: {{ .Values.service.ipFamilyPolicy }}
  # Kubernetes needs a minute to notice a dead zone. Clients that stay in their zone do not wait.
  {{- if semverCompare ">=1.34.0-0" .Capabilities.KubeVersion.Version }}
  trafficDistribution: PreferSameZone
  {{- else if semverCompare ">=1.31.0-0" .Capabilities.KubeVersion.Version }}
  trafficDistribution: PreferClose
  {{- end }}
  selector:
    {{- include "azimuth.selector" . | nindent 4 }}
    app.kubernetes.io/component: {{ .Values.gateways.separate | ternary "gateway" "server" }}
  ports:
    {{- if include "azimuth.hasPlainPort" . }}
    - { name: s3, port: 9000, targetPort: s3 }
    {{- end }}
    {{- if include "azimuth.tlsSecret" . }}
    - { name: https, port: 9443, targetPort: https }
    {{- end }}
    - { name: console, port: 9005, targetPort: console }
---
apiVersion: v1
kind: Service
metadata:
  {{- include "azimuth.metadata" (list . "-peers") | nindent 2 }}
spec:
  clusterIP: None
  # Servers must find each other before they can be ready.
  publishNotReadyAddresses: true
  selector:
    {{- include "azimuth.selector" . | nindent 4 }}
  ports:
    - { name: admin, port: 9004, targetPort: admin }
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "azimuth.metadata" (list . "") | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "azimuth.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              {{- include "azimuth.selector" . | nindent 14 }}
            matchExpressions:
              - { key: app.kubernetes.io/component, operator: NotIn, values: [cosi] }
    - ports: [{ port: {{ if include "azimuth.tlsSecret" . }}9443{{ else }}9000{{ end }} }]
      from:
        - podSelector:
            matchLabels:
              {{- include "azimuth.selector" . | nindent 14 }}
    - ports: [{{ if include "azimuth.hasPlainPort" . }}{ port: 9000 }, {{ end }}{ port: 9443 }, { port: 9005 }]
      from: {{ toJson .Values.networkPolicy.clients }}
    {{- with .Values.networkPolicy.monitors }}
    - ports: [{ port: 9004 }]
      from: {{ toJson . }}
    {{- end }}
{{- end }}
