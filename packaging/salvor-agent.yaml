# Takes control plane backups on the schedule in /etc/salvor/salvor.yaml, in a pod on every
# control plane node. Use it instead of salvor-agent.service if you cannot install systemd
# units. Only one agent takes each backup. A running pod keeps working while the API
# server is down.
#
#   skopeo copy --all oci-archive:salvor_VERSION.oci.tar docker://registry.example/salvor:VERSION
#   kubectl apply -f salvor-agent.yaml        # after you set the image
#
# First put /etc/salvor/salvor.yaml on every node, with backup.listen set to 127.0.0.1:9379.
# Put the files that it refers to (signing key, credentials, SSH key) under /etc/salvor,
# owned by root with mode 0600. This manifest contains no secrets.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: salvor-agent
  namespace: kube-system
  labels:
    app.kubernetes.io/name: salvor-agent
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: salvor-agent
  updateStrategy:
    type: RollingUpdate
  template:
    metadata:
      labels:
        app.kubernetes.io/name: salvor-agent
    spec:
      nodeSelector:
        node-role.kubernetes.io/control-plane: ""
      tolerations:
        - operator: Exists # a node in trouble is backed up too
      priorityClassName: system-cluster-critical
      automountServiceAccountToken: false # it asks etcd, not the API server
      enableServiceLinks: false
      # Reach etcd on 127.0.0.1, the other hosts and the targets from the node's network,
      # without depending on the cluster's network or DNS.
      hostNetwork: true
      dnsPolicy: Default
      terminationGracePeriodSeconds: 30 # to leave an upload in order
      containers:
        - name: agent
          image: registry.example/salvor:VERSION
          imagePullPolicy: IfNotPresent
          command: [/salvor, agent, --config, /etc/salvor/salvor.yaml]
          env:
            - name: TMPDIR
              value: /var/lib/salvor
          # /healthz reports whether backups work. A restart would not fix them, so this is a
          # readiness probe rather than a liveness probe.
          readinessProbe:
            httpGet: {host: 127.0.0.1, port: 9379, path: /healthz}
            periodSeconds: 60
            timeoutSeconds: 5
          securityContext:
            # The agent reads keys and data dirs that belong to other users.
            runAsUser: 0
            runAsGroup: 0
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities:
              drop: [ALL]
              add: [DAC_READ_SEARCH, DAC_OVERRIDE]
            seccompProfile:
              type: RuntimeDefault
          resources:
            # Covers the agent between backups. A test restore briefly adds about the size of the db.
            requests: {cpu: 50m, memory: 128Mi}
            limits: {memory: 1Gi}
          # The files to back up, mounted at the same paths as on the node. A backup reports
          # files that are not mounted as missing. Add the paths that you use, such as
          # /etc/etcd, /etc/containerd, /etc/haproxy, /etc/keepalived and /etc/pki.
          volumeMounts:
            - {name: salvor, mountPath: /etc/salvor, readOnly: true}
            - {name: kubernetes, mountPath: /etc/kubernetes, readOnly: true}
            - {name: ssl, mountPath: /etc/ssl, readOnly: true}
            - {name: units, mountPath: /etc/systemd/system, readOnly: true}
            - {name: vendor-units, mountPath: /usr/lib/systemd/system, readOnly: true}
            # The directories of the kubelet and etcd. Mount the parent of etcd's data dir (and
            # of a --wal-dir). A recovery renames the data dir, so a mount of the data dir
            # itself would keep showing the old one.
            - {name: lib, mountPath: /var/lib, readOnly: true}
            - {name: state, mountPath: /var/lib/salvor}
            # For etcd installed by kubespray:
            # - {name: etcd-env, mountPath: /etc/etcd.env, readOnly: true}
            # For a target that is a directory on the node:
            # - {name: disk, mountPath: /mnt/backup}
      volumes:
        - name: salvor
          hostPath: {path: /etc/salvor, type: Directory}
        - name: kubernetes
          hostPath: {path: /etc/kubernetes, type: Directory}
        - name: ssl
          hostPath: {path: /etc/ssl, type: Directory}
        - name: units
          hostPath: {path: /etc/systemd/system, type: Directory}
        - name: vendor-units
          hostPath: {path: /usr/lib/systemd/system, type: Directory}
        - name: lib
          hostPath: {path: /var/lib, type: Directory}
        - name: state
          hostPath: {path: /var/lib/salvor, type: DirectoryOrCreate}
        # - name: etcd-env
        #   hostPath: {path: /etc/etcd.env, type: File}
        # - name: disk
        #   hostPath: {path: /mnt/backup, type: Directory}
