{{- $sets := list }}
{{- range $index, $zone := .Values.zones }}
{{- /* A server keeps its gateway beside separate ones, so that switching to them needs no restart. */}}
{{- $roles := print ($.Values.metadata.separate | ternary "" "metadata,") "storage,gateway,curator,replication" }}
{{- $sets = append $sets (dict "root" $ "zone" $zone "component" "server" "suffix" (print "-" $zone.name) "roles" $roles "replicas" $zone.replicas "disks" (int $.Values.disks.count)) }}
{{- if and $.Values.metadata.separate (lt $index 3) }}
{{- $sets = append $sets (dict "root" $ "zone" $zone "component" "metadata" "suffix" (print "-metadata-" $zone.name) "roles" "metadata" "replicas" 1 "disks" 0) }}
{{- end }}
{{- end }}

{{- range $sets }}
{{- $class := .zone.storageClassName | default $.Values.storageClassName }}
{{- $sizes := dict "data" $.Values.metadata.size }}
{{- range until .disks }}
{{- $_ := set $sizes (print "disk-" .) $.Values.disks.size }}
{{- end }}
{{- /* Claim templates cannot change. They keep their first size, and the controller expands the claims. */}}
{{- $firstSizes := dict }}
{{- $name := print (include "azimuth.name" $) .suffix }}
{{- range lookup "apps/v1" "StatefulSet" $.Release.Namespace $name | dig "spec" "volumeClaimTemplates" list }}
{{- $_ := set $firstSizes .metadata.name .spec.resources.requests.storage }}
{{- if ne (.spec.storageClassName | default "") $class }}
{{- fail (printf "The storage class of %s cannot change. Add a zone with the new class, and drain this one." $name) }}
{{- end }}
{{- end }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "azimuth.metadata" (list $ .suffix) | nindent 2 }}
    azimuth/zone: {{ .zone.name | quote }}
  annotations:
    {{- range $claim, $size := $sizes }}
    size.azimuth/{{ $claim }}: {{ $size }}
    {{- end }}
spec:
  replicas: {{ .replicas }}
  serviceName: {{ include "azimuth.name" $ }}-peers
  podManagementPolicy: Parallel
  updateStrategy:
    type: {{ if include "azimuth.hasController" $ }}OnDelete{{ else }}RollingUpdate{{ end }}
  persistentVolumeClaimRetentionPolicy: { whenDeleted: Retain, whenScaled: Retain }
  selector:
    matchLabels:
      {{- include "azimuth.serverSelector" . | nindent 6 }}
  template:
    {{- include "azimuth.serverPod" . | nindent 4 }}
  volumeClaimTemplates:
    {{- range $claim, $size := $sizes }}
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: { name: {{ $claim }} }
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $class }}
        storageClassName: {{ . }}
        {{- end }}
        resources: { requests: { storage: {{ get $firstSizes $claim | default $size }} } }
    {{- end }}
{{- end }}

{{- /* The controller has its own disruption budget, because helm fails on fields that others write. */}}
{{- if not (include "azimuth.hasController" .) }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "azimuth.metadata" (list . "") | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "azimuth.selector" . | nindent 6 }}
    matchExpressions:
      - { key: app.kubernetes.io/component, operator: In, values: [server, metadata] }
{{- end }}
