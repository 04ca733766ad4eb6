{{- if or .Values.s3.accessKeyID .Values.webhook.url -}}
apiVersion: v1
kind: Secret
metadata:
  name: {{ .Release.Name }}-credentials
  namespace: {{ quote .Release.Namespace }}
  labels:
    {{- include "salvor.labels" . | nindent 4 }}
data:
  {{- if .Values.s3.accessKeyID }}
  AWS_ACCESS_KEY_ID: {{ .Values.s3.accessKeyID | b64enc | quote }}
  AWS_SECRET_ACCESS_KEY: {{ .Values.s3.secretAccessKey | b64enc | quote }}
  {{- end }}
  {{- with .Values.webhook.url }}
  url: {{ b64enc . | quote }}
  {{- end }}
{{- end }}
