{{- if .Values.gateways.separate }}
{{- range .Values.zones }}
{{- $pod := dict "root" $ "zone" . "component" "gateway" "roles" "gateway" "disks" 0 }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "azimuth.metadata" (list $ (print "-gateway-" .name)) | nindent 2 }}
spec:
  {{- if not $.Values.gateways.autoscaled }}
  replicas: {{ $.Values.gateways.replicas }}
  {{- end }}
  strategy:
    rollingUpdate: { maxUnavailable: 0, maxSurge: 1 }
  selector:
    matchLabels:
      {{- include "azimuth.serverSelector" $pod | nindent 6 }}
  template:
    {{- include "azimuth.serverPod" $pod | nindent 4 }}
{{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "azimuth.metadata" (list . "-gateway") | nindent 2 }}
spec:
  maxUnavailable: 34%
  selector:
    matchLabels:
      {{- include "azimuth.selector" . | nindent 6 }}
      app.kubernetes.io/component: gateway
{{- end }}
