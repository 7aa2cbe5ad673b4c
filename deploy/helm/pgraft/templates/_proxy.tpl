{{- /* The last value of an option in proxy.options, or nothing.  Takes a list of the root and the option's name. */ -}}
{{- define "pgraft.proxyOption" -}}
{{- $words := join " " (first .).Values.proxy.options }}
{{- with regexFindAll (printf "(^| )--%s[= ][^ ]+" (last .)) $words -1 }}{{ last . | regexFind "[^= ]+$" }}{{ end }}
{{- end }}

{{- /* The pool mode that the values have chosen, or nothing, which means transaction mode. */ -}}
{{- define "pgraft.poolMode" -}}
{{- include "pgraft.proxyOption" (list . "pool-mode") | default .Values.proxy.poolMode | default "" }}
{{- end }}

{{- /*
The further ports for the primary, as a JSON object by pool mode.  Without a chosen mode there is a session port, except
without an HTTP port: that may be an image of release 1.2, which has neither option.
*/ -}}
{{- define "pgraft.modePorts" -}}
{{- $proxy := .Values.proxy }}
{{- $ports := dict }}
{{- if $proxy.sessionPort }}
{{- $_ := set $ports "session" $proxy.sessionPort }}
{{- else if and $proxy.httpPort (not (include "pgraft.poolMode" .)) }}
{{- $free := without (list 6434 6435 6436) (int $proxy.httpPort) (int $proxy.transactionPort) | first }}
{{- $port := include "pgraft.proxyOption" (list . "session-port") | default $free | int }}
{{- if ne $port 5432 }}{{ $_ := set $ports "session" $port }}{{ end }}
{{- end }}
{{- with $proxy.transactionPort }}
{{- if has (int .) (list (int $ports.session) (int $proxy.httpPort)) }}
{{- fail "proxy.transactionPort must differ from proxy.sessionPort and proxy.httpPort" }}
{{- end }}
{{- $_ := set $ports "transaction" . }}
{{- end }}
{{- toJson $ports }}
{{- end }}
