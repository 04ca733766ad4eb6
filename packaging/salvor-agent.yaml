# Backups of the control plane by the schedule of /etc/salvor/salvor.yaml, in a
# pod on every control-plane node: the same as salvor-agent.service, for clusters
# whose machines take no units. Of several agents, one makes each backup. A pod
# that runs goes on while the API server is down.
#
#   skopeo copy --all oci-archive:salvor_VERSION.oci.tar docker://registry.example/salvor:VERSION
#   kubectl apply -f salvor-agent.yaml        # with your image in it
#
# On every node, before: /etc/salvor/salvor.yaml with backup.listen set to
# 127.0.0.1:9379, and the files that it names (signing key, credentials, SSH key),
# below /etc/salvor, owner root, mode 0600. No secret stands here.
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
      # etcd on 127.0.0.1, the other machines, and the targets: as the node sees
      # them, without the cluster's own network and DNS.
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
          # healthz says whether backups work. A restart would not mend that, so
          # it makes the pod unready and does not kill it.
          readinessProbe:
            httpGet: {host: 127.0.0.1, port: 9379, path: /healthz}
            periodSeconds: 60
            timeoutSeconds: 5
          securityContext:
            # It reads keys and data dirs of other users.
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
            requests: {cpu: 50m, memory: 64Mi}
            limits: {memory: 1Gi}
          # What a backup collects, at the paths of the node: a file that is not
          # mounted is one that the backup lacks, and says so. Add what is yours:
          # /etc/etcd, /etc/containerd, /etc/haproxy, /etc/keepalived, /etc/pki.
          volumeMounts:
            - {name: salvor, mountPath: /etc/salvor, readOnly: true}
            - {name: kubernetes, mountPath: /etc/kubernetes, readOnly: true}
            - {name: ssl, mountPath: /etc/ssl, readOnly: true}
            - {name: units, mountPath: /etc/systemd/system, readOnly: true}
            - {name: vendor-units, mountPath: /usr/lib/systemd/system, readOnly: true}
            # The kubelet's folder and etcd's. It has to be the folder above etcd's data
            # dir (and above a --wal-dir): a recovery renames that, and a mount of it
            # would go on showing the old one.
            - {name: lib, mountPath: /var/lib, readOnly: true}
            - {name: state, mountPath: /var/lib/salvor}
            # etcd as kubespray sets it up:
            # - {name: etcd-env, mountPath: /etc/etcd.env, readOnly: true}
            # A target that is a folder of the node:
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
