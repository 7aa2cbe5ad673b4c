{{- /* The pool mode that the values have chosen, or nothing, which means session mode. */ -}}
{{- define "pgraft.poolMode" -}}
{{- $option := regexFindAll "(^| )--pool-mode[= ][^ ]+" (join " " .Values.proxy.options) -1 | last | default "" }}
{{- regexFind "[^= ]+$" $option | default .Values.proxy.poolMode | default "" }}
{{- end }}

{{- /*
Fails if the values name no pool mode for proxies that may be in transaction mode, the default up to release 1.6.
The Deployment of a later chart always names its mode.  An upgrade that finds no object cannot read the cluster.
*/ -}}
{{- define "pgraft.checkPoolMode" -}}
{{- if not (include "pgraft.poolMode" .) }}
{{- $name := include "pgraft.name" . }}
{{- $proxies := lookup "apps/v1" "Deployment" .Release.Namespace (print $name "-proxy") }}
{{- $must := and .Release.IsUpgrade (not (lookup "v1" "Service" .Release.Namespace $name)) }}
{{- if $proxies }}
{{- $must = not (contains "--pool-mode" (toJson $proxies.spec.template.spec.containers)) }}
{{- end }}
{{- if $must }}
{{- fail (join "\n" (list
  "The values name no pool mode, and the default has changed from transaction to session mode."
  "Set proxy.poolMode=session if max_connections has room for all clients, or proxy.poolMode=transaction to keep that mode."
  "If clients use port 6434, also set proxy.sessionPort=6434.")) }}
{{- end }}
{{- end }}
{{- end }}

{{- /* The further ports for the primary, as a JSON object by pool mode. */ -}}
{{- define "pgraft.modePorts" -}}
{{- $proxy := .Values.proxy }}
{{- $ports := dict }}
{{- with $proxy.sessionPort }}
{{- $_ := set $ports "session" . }}
{{- end }}
{{- with $proxy.transactionPort }}
{{- if has (int .) (list (int $ports.session) (int $proxy.httpPort)) }}
{{- fail "proxy.transactionPort must differ from proxy.sessionPort and proxy.httpPort" }}
{{- end }}
{{- $_ := set $ports "transaction" . }}
{{- end }}
{{- toJson $ports }}
{{- end }}
