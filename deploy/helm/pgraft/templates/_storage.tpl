{{/* A quantity such as 1.5Gi in bytes.  The API server rewrites quantities, so texts cannot be compared. */}}
{{- define "pgraft.bytes" -}}
{{- $unit := regexFind "[A-Za-z]*$" . }}
{{- $bytes := trimSuffix $unit . | float64 }}
{{- if eq $unit "m" }}{{ $bytes = divf $bytes 1000 }}{{ end }}
{{- range get (dict "k" 1 "K" 1 "M" 2 "G" 3 "T" 4 "P" 5 "E" 6) (trunc 1 $unit) | int | until }}
{{- $bytes = hasSuffix "i" $unit | ternary 1024 1000 | mulf $bytes }}
{{- end }}
{{- ceil $bytes | int64 }}
{{- end }}

{{/*
Fails with instructions if members.storage differs from the claim template, which Kubernetes cannot change.
Helm would otherwise apply all other objects first.  Takes a list of the root and the existing StatefulSet.
*/}}
{{- define "pgraft.checkStorage" -}}
{{- $wanted := (first .).Values.members.storage }}
{{- $name := (last .).metadata.name }}
{{- $kubectl := print "kubectl -n " (first .).Release.Namespace }}
{{- $claim := (first (last .).spec.volumeClaimTemplates).spec }}
{{- $size := $claim.resources.requests.storage }}
{{- $growth := sub (include "pgraft.bytes" $wanted.size) (include "pgraft.bytes" $size) }}
{{- $class := $claim.storageClassName | default "" }}
{{- $lines := list }}
{{- if ne $growth 0 }}
{{- $lines = printf "members.storage.size is %s, but the StatefulSet has %s."
  $wanted.size $size | append $lines }}
{{- end }}
{{- if ne ($wanted.className | default "") $class }}
{{- $lines = printf "members.storage.className is %q, but the StatefulSet has %q."
  ($wanted.className | default "") $class | append $lines }}
{{- end }}
{{- if $lines }}
{{- if gt $growth 0 }}
{{- $patch := dict "spec" (dict "resources" (dict "requests" (dict "storage" $wanted.size))) | toJson }}
{{- $lines = append $lines "Enlarge the existing volumes, if their storage class allows that:" }}
{{- $lines = printf "    %s get pvc -l app=%s -o name | xargs %s patch -p '%s'"
  $kubectl $name $kubectl $patch | append $lines }}
{{- end }}
{{- $lines = append $lines
  "For new volumes, delete only the StatefulSet, and repeat this upgrade.  The pods keep running:" }}
{{- $lines = printf "    %s delete statefulset %s --cascade=orphan" $kubectl $name | append $lines }}
{{- join "\n" $lines | fail }}
{{- end }}
{{- end }}
