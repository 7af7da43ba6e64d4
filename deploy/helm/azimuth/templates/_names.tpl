{{- define "azimuth.name" -}}
{{ .Release.Name }}{{ if not (contains "azimuth" .Release.Name) }}-azimuth{{ end }}
{{- end }}

{{- define "azimuth.selector" -}}
app.kubernetes.io/name: azimuth
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* The metadata of an object, ending in its labels. Takes the root and a suffix of the name. */}}
{{- define "azimuth.metadata" -}}
{{- $root := first . -}}
name: {{ include "azimuth.name" $root }}{{ last . }}
namespace: {{ $root.Release.Namespace | quote }}
labels:
  {{- include "azimuth.selector" $root | nindent 2 }}
  app.kubernetes.io/version: {{ $root.Chart.AppVersion | quote }}
  app.kubernetes.io/managed-by: {{ $root.Release.Service }}
{{- end }}

{{- define "azimuth.host" -}}
{{ include "azimuth.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "azimuth.peerDomain" -}}
{{ include "azimuth.name" . }}-peers.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "azimuth.secret" -}}
{{ .Values.existingSecret | default (include "azimuth.name" .) }}
{{- end }}

{{/* The name of the TLS Secret. Empty without HTTPS. */}}
{{- define "azimuth.tlsSecret" -}}
{{ if .Values.tls.issuerRef }}{{ include "azimuth.name" . }}-tls{{ else }}{{ .Values.tls.existingSecret }}{{ end }}
{{- end }}

{{- define "azimuth.hasPlainPort" -}}
{{ if or .Values.tls.keepPlainPort (not (include "azimuth.tlsSecret" .)) }}true{{ end }}
{{- end }}

{{- define "azimuth.endpoint" -}}
{{ if include "azimuth.tlsSecret" . }}https://{{ include "azimuth.host" . }}:9443{{ else }}http://{{ include "azimuth.host" . }}:9000{{ end }}
{{- end }}

{{- define "azimuth.hasController" -}}
{{ if and .Values.controller.enabled (gt (len .Values.zones) 1) }}true{{ end }}
{{- end }}

{{/* The first pods of the first three zones bootstrap the cluster. All other pods join them. */}}
{{- define "azimuth.founders" -}}
{{- range $index, $zone := first (chunk 3 .Values.zones) -}}
{{ if $index }},{{ end }}{{ include "azimuth.name" $ }}{{ if $.Values.metadata.separate }}-metadata{{ end }}-{{ $zone.name }}-0.{{ include "azimuth.peerDomain" $ }}
{{- end }}
{{- end }}

{{- define "azimuth.settings" -}}
{{- $settings := dict "region" .Values.region "profile" .Values.profile "lameDuckMs" 5000 "drainMs" 30000 }}
{{- if include "azimuth.tlsSecret" . }}
{{- $settings = merge $settings (dict "httpsPort" 9443 "httpsCertificate" "/tls/tls.crt" "httpsKey" "/tls/tls.key") }}
{{- end }}
{{- if .Values.minioCompatibility }}
{{- $settings = set $settings "minioCompatibility" true }}
{{- end }}
{{- mergeOverwrite $settings .Values.settings | toJson }}
{{- end }}
