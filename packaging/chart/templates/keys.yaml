{{- if not .Values.keys.existingSecret -}}
{{- $name := include "salvor.keysSecret" . -}}
# The agents derive their keys from the seed. With another one, they would not trust their earlier backups.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels:
    {{- include "salvor.labels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
immutable: true
data:
  seed: {{ lookup "v1" "Secret" .Release.Namespace $name | dig "data" "seed" (randAlphaNum 48 | b64enc) | quote }}
{{- end }}
