{{- define "salvor.labels" -}}
app.kubernetes.io/name: salvor
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "salvor.keysSecret" -}}
{{ .Values.keys.existingSecret | default (print .Release.Name "-keys") }}
{{- end }}

{{/*
The node's directories that a pod reads, each with its hostPath type. They are mounted at the same paths.
/var/lib has the kubelet's files and etcd's data dir. /etc/pki has the trusted CAs on Red Hat systems.
Without mount propagation, /var/lib would keep other pods' volumes mounted, so they could not be detached.
*/}}
{{- define "salvor.hostPaths" }}
{{- $types := dict }}
{{- range concat (list "/etc/kubernetes" "/etc/ssl" "/etc/systemd/system" "/usr/lib/systemd/system" "/var/lib") .Values.extraHostPaths }}
  {{- $_ := set $types . "Directory" }}
{{- end }}
{{- range list "/etc/cni" "/etc/containerd" "/etc/default" "/etc/pki" }}
  {{- $_ := set $types . "DirectoryOrCreate" }}
{{- end }}
{{- toJson $types }}
{{- end }}

{{/* What the pods of the agents and of the check share. They depend on neither the API nor the cluster's network. */}}
{{- define "salvor.pod" -}}
nodeSelector:
  node-role.kubernetes.io/control-plane: ""
automountServiceAccountToken: false
enableServiceLinks: false
hostNetwork: true
dnsPolicy: Default
{{- with .Values.imagePullSecrets }}
imagePullSecrets: {{ toJson . }}
{{- end }}
volumes:
  - name: config
    emptyDir: {medium: Memory}
  - name: state
    hostPath: {path: /var/lib/salvor, type: DirectoryOrCreate}
  {{- range $path, $type := include "salvor.hostPaths" . | fromJson }}
  - name: host-{{ sha256sum $path | trunc 8 }}
    hostPath: {path: {{ quote $path }}, type: {{ $type }}}
  {{- end }}
{{- end }}

{{/* What all containers share. It ends with env, so that more variables can follow. */}}
{{- define "salvor.container" -}}
image: {{ quote .Values.image }}
imagePullPolicy: IfNotPresent
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  runAsUser: 0
  runAsGroup: 0
  readOnlyRootFilesystem: true
  allowPrivilegeEscalation: false
  capabilities:
    drop: [ALL]
    add: [DAC_READ_SEARCH, DAC_OVERRIDE]
  seLinuxOptions:
    type: spc_t # a confined container cannot read the files of the node
  seccompProfile:
    type: RuntimeDefault
resources: {{ toJson .Values.resources }}
volumeMounts:
  {{- range $path, $_ := include "salvor.hostPaths" . | fromJson }}
  - {name: host-{{ sha256sum $path | trunc 8 }}, mountPath: {{ quote $path }}, readOnly: true{{ if eq $path "/var/lib" }}, mountPropagation: HostToContainer{{ end }}}
  {{- end }}
  - {name: state, mountPath: /var/lib/salvor}
  - {name: config, mountPath: /etc/salvor/agent}
env:
  - {name: TMPDIR, value: /var/lib/salvor}
  {{- range .Values.env }}
  - {{ toJson . }}
  {{- end }}
{{- end }}

{{/* A container that runs `salvor protect-pod`, which writes the agent's files. */}}
{{- define "salvor.setupContainer" -}}
{{- $own := print .Release.Name "-credentials" -}}
{{ include "salvor.container" . }}
  - name: SALVOR_SEED
    valueFrom: {secretKeyRef: {name: {{ include "salvor.keysSecret" . | quote }}, key: seed}}
  {{- if or .Values.s3.existingSecret .Values.s3.accessKeyID }}
  {{- range list "AWS_ACCESS_KEY_ID" "AWS_SECRET_ACCESS_KEY" }}
  - name: {{ . }}
    valueFrom: {secretKeyRef: {name: {{ $.Values.s3.existingSecret | default $own | quote }}, key: {{ . }}}}
  {{- end }}
  {{- end }}
  {{- if or .Values.webhook.existingSecret .Values.webhook.url }}
  - name: SALVOR_WEBHOOK
    valueFrom: {secretKeyRef: {name: {{ .Values.webhook.existingSecret | default $own | quote }}, key: url}}
  {{- end }}
  {{- with .Values.s3.ca }}
  - {name: SALVOR_S3_CA, value: {{ quote . }}}
  {{- end }}
args:
  {{- with .Values }}
  {{- $flags := dict "name" (list .clusterName) "target" .targets "lock-for" (list .lockFor) "recipient" (list .recipient) "trusted" .keys.trusted "schedule" (list .schedule) "log-every" (list .logEvery) "survives" (list .survives) "webhook-format" (list .webhook.format) }}
  {{- range $flag, $values := $flags }}
  {{- range $values | default list | compact }}
  {{- /* The kubelet would expand $(NAME). */}}
  - {{ printf "--%s=%s" $flag (trim .) | replace "$" "$$" | quote }}
  {{- end }}
  {{- end }}
  {{- end }}
{{- end }}
