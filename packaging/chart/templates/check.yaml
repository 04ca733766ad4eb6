# Waits for the shipped log, takes and test-restores a backup, and sends a test alert.
apiVersion: v1
kind: Pod
metadata:
  name: {{ .Release.Name }}-check
  namespace: {{ quote .Release.Namespace }}
  labels:
    {{- include "salvor.labels" . | nindent 4 }}
    app.kubernetes.io/component: check
  annotations:
    helm.sh/hook: {{ if .Values.check.automatic }}post-install,post-upgrade,{{ end }}test
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  {{- include "salvor.pod" . | nindent 2 }}
  restartPolicy: Never
  tolerations: {{ toJson .Values.check.tolerations }}
  containers:
    - name: check
      command: [/salvor, protect-pod, --check]
      {{- include "salvor.setupContainer" . | nindent 6 }}
