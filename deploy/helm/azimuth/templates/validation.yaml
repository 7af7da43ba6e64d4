{{- $count := len .Values.zones }}
{{- $profile := .Values.profile }}
{{- $parity := splitList "+" $profile | last | int }}
{{- $shards := splitList "+" $profile | first | add $parity }}
{{- $perZone := div (add $shards $count -1) $count }}
{{- if eq $count 2 }}
{{- fail "Two zones cannot survive the loss of either, because the metadata needs a majority. Use one zone, or three and more." }}
{{- end }}
{{- if and (gt $count 1) (gt $perZone $parity) }}
{{- fail (printf "The profile %s puts %d shards into one of %d zones, but survives the loss of only %d. Add zones or parity shards." $profile $perZone $count $parity) }}
{{- end }}
{{- $names := list }}
{{- $selectors := list }}
{{- range .Values.zones }}
{{- $disks := mul .replicas $.Values.disks.count }}
{{- $selector := hasKey . "nodeSelector" | ternary .nodeSelector (dict "topology.kubernetes.io/zone" .name) | toJson }}
{{- if has .name $names }}
{{- fail (printf "The zone %s is listed twice." .name) }}
{{- end }}
{{- if or (has $selector $selectors) (and (gt $count 1) (eq $selector "{}")) }}
{{- fail (printf "The zone %s selects the nodes of another zone, so both would fail together. Give it its own nodeSelector." .name) }}
{{- end }}
{{- if and (gt $count 1) (lt $disks $perZone) }}
{{- fail (printf "The profile %s needs %d disks in each zone, but %s has %d. Raise its replicas or disks.count." $profile $perZone .name $disks) }}
{{- end }}
{{- if gt (len (printf "%s-metadata-%s" (include "azimuth.name" $) .name)) 52 }}
{{- fail (printf "The names of the release and of the zone %s are too long for a StatefulSet. Shorten one of them." .name) }}
{{- end }}
{{- $names = append $names .name }}
{{- $selectors = append $selectors $selector }}
{{- end }}
{{- if and .Values.tls.issuerRef .Values.tls.existingSecret }}
{{- fail "Set either tls.issuerRef or tls.existingSecret." }}
{{- end }}
{{- if has .Release.Namespace .Values.cosi.namespaces }}
{{- fail "cosi.namespaces must not have the namespace of the release, because the driver could read the cluster secret there." }}
{{- end }}
{{- if eq .Values.cosi.credentialsSecret (include "azimuth.secret" .) }}
{{- fail "cosi.credentialsSecret must not be the secret of the cluster." }}
{{- end }}

{{- /* Kubernetes would refuse some of these changes only after helm has applied all others. */}}
{{- $fixed := dict "region" .Values.region "profile" $profile "disks.count" (toString .Values.disks.count) "metadata.separate" (toString .Values.metadata.separate) }}
{{- range $name, $value := (lookup "v1" "ConfigMap" .Release.Namespace (printf "%s-fixed" (include "azimuth.name" .))).data }}
{{- if ne $value (get $fixed $name) }}
{{- fail (printf "%s is fixed at the installation. Set it back to %s." $name $value) }}
{{- end }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "azimuth.metadata" (list . "-fixed") | nindent 2 }}
data: {{ toJson $fixed }}
