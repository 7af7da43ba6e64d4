{{- $name := include "azimuth.name" . }}
{{- if not .Values.existingSecret }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "azimuth.metadata" (list . "") | nindent 2 }}
  annotations:
    # The volumes outlive the release, and nobody can read them without this secret.
    helm.sh/resource-policy: keep
# A tool that renders the chart without access to the cluster must not replace the secret.
immutable: true
data:
  clusterSecret: {{ lookup "v1" "Secret" .Release.Namespace $name | dig "data" "clusterSecret" (randAlphaNum 64 | b64enc) }}
{{- end }}
{{- with .Values.tls.issuerRef }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "azimuth.metadata" (list $ "") | nindent 2 }}
spec:
  secretName: {{ include "azimuth.tlsSecret" $ }}
  issuerRef: {{ toJson . }}
  dnsNames: {{ concat (list $name (printf "%s.%s.svc" $name $.Release.Namespace) (include "azimuth.host" $)) $.Values.tls.dnsNames | toJson }}
{{- end }}
