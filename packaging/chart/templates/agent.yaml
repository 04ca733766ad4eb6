{{- if contains "k3s" .Capabilities.KubeVersion.Version }}
  {{- fail "the chart needs etcd as a static pod, which k3s does not have; install the agents with `salvor protect --host root@SERVER --target 's3://BUCKET/PREFIX?profile=NAME'` instead" }}
{{- end }}
{{- if contains "rke2" .Capabilities.KubeVersion.Version }}
  {{- fail "the chart does not support RKE2; use RKE2's etcd snapshots, and back up the objects with `salvor protect --kubeconfig FILE --image IMAGE --target 's3://BUCKET/PREFIX?profile=NAME'`" }}
{{- end }}
{{- /* Without access to the nodes, as in `helm template`, only the version can reveal a managed cluster. */}}
{{- $nodes := (lookup "v1" "Node" "" "").items }}
{{- $hasNode := and (empty $nodes) (not (regexMatch "-(eks|gke)" .Capabilities.KubeVersion.Version)) }}
{{- range $nodes }}
  {{- $hasNode = or $hasNode (eq (dig "metadata" "labels" "node-role.kubernetes.io/control-plane" "absent" .) "") }}
{{- end }}
{{- if not $hasNode }}
  {{- fail "the chart needs nodes with the label node-role.kubernetes.io/control-plane=\"\"; for a managed cluster such as EKS, GKE or AKS, use `salvor protect --kubeconfig FILE --image IMAGE --target 's3://BUCKET/PREFIX?profile=NAME'` instead" }}
{{- end }}
{{- include "salvor.validate" .Values -}}
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ .Release.Name }}-agent
  namespace: {{ quote .Release.Namespace }}
  labels:
    {{- include "salvor.labels" . | nindent 4 }}
spec:
  selector:
    matchLabels:
      {{- include "salvor.labels" . | nindent 6 }}
      app.kubernetes.io/component: agent
  updateStrategy:
    type: RollingUpdate
    rollingUpdate:
      maxUnavailable: 100% # agents serve only agents of their own version
  template:
    metadata:
      labels:
        {{- include "salvor.labels" . | nindent 8 }}
        app.kubernetes.io/component: agent
      annotations:
        kubectl.kubernetes.io/default-container: agent
        checksum/credentials: {{ include (print .Template.BasePath "/credentials.yaml") . | sha256sum | quote }}
    spec:
      {{- include "salvor.pod" . | nindent 6 }}
      priorityClassName: system-cluster-critical
      tolerations:
        - operator: Exists # a node in trouble is backed up too
      initContainers:
        - name: setup
          command: [/salvor, protect-pod]
          {{- include "salvor.setupContainer" . | nindent 10 }}
      containers:
        - name: agent
          command: [/salvor, agent, --config, /etc/salvor/agent/salvor.yaml]
          # With /healthz, `helm --wait` would time out on failing backups before the check could say why.
          readinessProbe:
            tcpSocket: {host: 127.0.0.1, port: 9379}
            periodSeconds: 5
          {{- include "salvor.container" . | nindent 10 }}
