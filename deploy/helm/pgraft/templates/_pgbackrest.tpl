{{/*
A repository of pgBackRest as JSON, or {} if there is none.  Takes a list of the root and "backup" or "restore".

"env" has the options as environment variables, "secret" names a Secret with more, "claim" is the volume,
and "location" is the same for equal repositories.
*/}}
{{- define "pgraft.repository" -}}
{{- $root := first . }}
{{- $part := last . }}
{{- $values := get $root.Values $part | default dict }}
{{- if eq ($values.mode | default "") "replace" }}
{{- $backup := $root.Values.backup | default dict }}
{{- if or ($values.s3 | default dict).bucket $values.claimName $values.path $values.existingSecret (not (or ($backup.s3 | default dict).bucket $backup.claimName)) }}
{{- fail "restore.mode=replace continues the old cluster's repository: describe it under \"backup\", and not under \"restore\"" }}
{{- else if not $values.oldMembersGoneAsOf }}
{{- fail "restore.mode=replace locks the old members out of the repository: if they are all permanently gone, set restore.oldMembersGoneAsOf to today's date, such as \"2030-01-31\"" }}
{{- end }}
{{- $values = mergeOverwrite (deepCopy $backup) (pick $values "options" "targetTime" "targetXid" "targetLsn" "targetName") }}
{{- end }}
{{- $targets := compact (list $values.targetTime $values.targetXid $values.targetLsn $values.targetName) }}
{{- if gt (len $targets) 1 }}
{{- fail "only one of restore.targetTime, restore.targetXid, restore.targetLsn and restore.targetName can be set" }}
{{- end }}
{{- $s3 := $values.s3 | default dict }}
{{- $path := $values.path | default (printf "/%s/%s" $root.Release.Namespace (include "pgraft.name" $root)) | clean }}
{{- $options := dict "stanza" "main" "pg1-path" "/var/lib/postgresql/data" "log-level-file" "off" }}
{{- $location := "" }}
{{- if and $s3.bucket $values.claimName }}
{{- fail (printf "%s.s3.bucket and %s.claimName cannot both be set" $part $part) }}
{{- else if $s3.bucket }}
{{- $region := $s3.region | default "us-east-1" }}
{{- $endpoint := $s3.endpoint | default (printf "s3.%s.amazonaws.com" $region) }}
{{- if hasPrefix "http://" $endpoint }}{{ fail (printf "%s.s3.endpoint must use HTTPS, because pgBackRest requires it" $part) }}{{ end }}
{{- $endpoint = trimPrefix "https://" $endpoint | trimSuffix "/" }}
{{- $_ := merge $options (dict "repo1-type" "s3" "repo1-s3-bucket" $s3.bucket "repo1-s3-endpoint" $endpoint "repo1-s3-region" $region "repo1-path" $path) }}
{{- $location = printf "%s/%s%s" $endpoint $s3.bucket $path }}
{{- else if $values.claimName }}
{{- $location = printf "/var/lib/pgbackrest/%s%s" $values.claimName $path | clean }}
{{- $_ := set $options "repo1-path" $location }}
{{- else if or $s3.endpoint $values.path $values.existingSecret $targets $values.mode }}
{{- fail (printf "%s needs a repository: set %s.s3.bucket or %s.claimName" $part $part $part) }}
{{- end }}
{{- if and (eq $part "restore") $location (not (get $root.Values $part).mode) }}
{{- fail "set restore.mode to \"copy\" for a separate cluster, or to \"replace\" to continue a lost one; if this release was restored already, remove the values under \"restore\"" }}
{{- end }}

{{- if eq $part "backup" }}
{{- $_ := merge $options (dict "repo1-retention-full" ($values.retention | default 7) "repo1-bundle" "y" "start-fast" "y" "compress-type" "zst") }}
{{- else if $values.targetTime }}
{{- /* pgBackRest wants a space before the time, and a number as the zone */}}
{{- $target := regexReplaceAll "^([-0-9]+)T" $values.targetTime "${1} " | replace "Z" "+00" }}
{{- if not (regexMatch "^[0-9]{4}-[0-9]{2}-[0-9]{2} [0-9]{2}:[0-9]{2}:[0-9]{2}([.][0-9]+)?[-+][0-9]{2}(:?[0-9]{2})?$" $target) }}
{{- fail (printf "restore.targetTime must be a time with a zone, such as \"2030-01-31 14:30:00+00\", not %q" $values.targetTime) }}
{{- end }}
{{- $_ := merge $options (dict "type" "time" "target" $target) }}
{{- else if $values.targetName }}
{{- $_ := merge $options (dict "type" "name" "target" $values.targetName) }}
{{- else if $targets }}
{{- $_ := merge $options (dict "type" (empty $values.targetXid | ternary "lsn" "xid") "target" (first $targets) "target-exclusive" "y") }}
{{- end }}
{{- range $option, $value := $values.options }}
{{- $_ := set $options $option (kindIs "bool" $value | ternary (eq (toJson $value) "true" | ternary "y" "n") $value) }}
{{- end }}
{{- if and (eq $part "restore") $options.type }}{{ $_ := set $options "target-action" "promote" }}{{ end }}

{{- /* Kubernetes would expand $(NAME) */}}
{{- $env := list }}
{{- range $option, $value := $options }}
{{- $env = append $env (dict "name" (print "PGBACKREST_" (upper $option | replace "-" "_")) "value" (include "pgraft.text" $value | replace "$" "$$")) }}
{{- end }}
{{- if $location }}
{{- dict "env" $env "secret" ($values.existingSecret | default "") "claim" ($values.claimName | default "") "location" $location | toJson }}
{{- else -}}
{}
{{- end }}
{{- end }}
