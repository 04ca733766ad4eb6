{{/* The checks for which values.schema.json cannot give a useful message. */}}
{{- define "salvor.validate" }}
{{- $_ := required "set image to Salvor's image in your registry" .image }}
{{- $_ = required "set recipient to the age or SSH public key of your recovery key; age-keygen creates one" .recipient }}
{{- if not .targets }}
  {{- fail "set targets to where the backups go: --set 'targets={s3://BUCKET/PREFIX}'" }}
{{- end }}
{{- range $i, $target := .targets }}
  {{- if not (hasPrefix "s3://" $target) }}
    {{- fail (printf "targets[%d]: the chart supports only s3://BUCKET/PREFIX; for a directory or SFTP, use `salvor protect`" $i) }}
  {{- end }}
  {{- if not (or $.s3.existingSecret (and $.s3.accessKeyID $.s3.secretAccessKey) (contains "instanceRole=true" $target)) }}
    {{- fail (printf "targets[%d] has no credentials: set s3.existingSecret, or s3.accessKeyID and s3.secretAccessKey" $i) }}
  {{- end }}
{{- end }}
{{- if ne (regexMatch "[?&]lock=" (join " " .targets)) (not (empty .lockFor)) }}
  {{- fail "object lock needs both lock=governance or lock=compliance in a target, and a period such as lockFor=30d" }}
{{- end }}
{{- if and .s3.existingSecret (or .s3.accessKeyID .s3.secretAccessKey) }}
  {{- fail "set either s3.existingSecret or an access key, not both" }}
{{- end }}
{{- if and .webhook.existingSecret .webhook.url }}
  {{- fail "set either webhook.existingSecret or webhook.url, not both" }}
{{- end }}
{{- if and .webhook.url (not (regexMatch "^https?://[^/\\s]\\S*\\s*$" .webhook.url)) }}
  {{- fail "invalid webhook.url: expected an https:// or http:// URL" }}
{{- end }}
{{- if and .webhook.format (not (or .webhook.url .webhook.existingSecret)) }}
  {{- fail "webhook.format needs webhook.url or webhook.existingSecret" }}
{{- end }}
{{- range .extraHostPaths }}
  {{- if regexMatch "^/etc$|^/(etc|var/lib)/salvor(/|$)" . }}
    {{- fail (printf "extraHostPaths: %s would hide the agent's own files; list the directories that the control plane uses" .) }}
  {{- end }}
{{- end }}
{{- end }}
