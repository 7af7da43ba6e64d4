{{- if .Values.monitoring.enabled }}
{{- $metadata := include "azimuth.metadata" (list . "") | fromYaml | merge (dict "labels" (deepCopy .Values.monitoring.labels)) | toJson }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: {{ $metadata }}
spec:
  selector:
    matchLabels:
      {{- include "azimuth.selector" . | nindent 6 }}
  endpoints:
    - port: admin
      interval: 15s
      relabelings:
        - { targetLabel: job, replacement: azimuth }
        - { targetLabel: region, replacement: {{ .Values.region | quote }} }
        - { targetLabel: zone, sourceLabels: [__meta_kubernetes_pod_label_azimuth_zone] }
        - { targetLabel: role, sourceLabels: [__meta_kubernetes_pod_label_app_kubernetes_io_component] }
        - { targetLabel: node, sourceLabels: [__meta_kubernetes_pod_name] }
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {{ $metadata }}
spec:
  {{- .Files.Get "files/alerts.yml" | replace "runbook_url: docs" (print "runbook_url: " .Values.monitoring.docsUrl) | nindent 2 }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "azimuth.metadata" (list . "-dashboard") | nindent 2 }}
    grafana_dashboard: '1'
data:
  azimuth.json: {{ .Files.Get "files/dashboard.json" | quote }}
{{- end }}
