# Salvor's configuration for one control plane: its hosts, etcd members and
# snapshot locations. Reference: docs/reference/configuration.md. Schema for editors:
# docs/salvor.schema.json. Keep a copy of this file outside the cluster.
#
# Next: salvor diagnose
#
# To review:
# - etcd-9 is elsewhere: a note so long that it has to be broken into two lines
#   of comment

# The cluster's name, as shown in reports.
cluster: prod

# The cluster's identity, as recorded by `salvor setup init`. `salvor setup init
# --new-cluster` records it again.
identity:
  kubeSystemUID: 5b0e-11
  ca: 9f86d081
  revision: 20361

# The hosts. via is ssh for a remote host, local to work in the salvor process
# itself, or child to work in a local child process. stateDir holds Salvor's
# lock, cases and images.
hosts:
  - name: a
    via: local
    stateDir: /var/lib/salvor
  - name: b
    via: child
    stateDir: /srv/b
  - name: c
    via: ssh
    address: ops@10.0.0.3:2222
    jump: [bastion, 'ops@[fd00::1]:22']
    identities: [~/.ssh/id_a, /k]
    knownHosts: /etc/hosts-a
    sudo: true

# The etcd members that the cluster should have. run sets how a member is
# started and stopped: as a systemd unit, as a static pod, or by Salvor itself
# with a command.
members:
  - name: etcd-1
    host: a
    dataDir: /var/lib/etcd-1
    walDir: /fast/wal-1
    clientURLs: ['https://10.0.0.1:2379']
    peerURLs: ['https://10.0.0.1:2380']
    run:
      systemd: etcd.service
    certificates:
      server: /pki/s.crt
      peer: /pki/p.crt
      ca: /pki/ca.crt
      peerCA: /pki/pca.crt
  - name: etcd-2
    host: b
    dataDir: /var/lib/etcd-2
    clientURLs: ['https://10.0.0.2:2379', 'https://127.0.0.1:2379']
    peerURLs: ['https://10.0.0.2:2380']
    run:
      process:
        command:
          - /usr/bin/etcd
          - --name=etcd-2
          - --data-dir
          - /var/lib/etcd-2
          - --initial-cluster
          - etcd-1=https://10.0.0.1:2380,etcd-2=https://10.0.0.2:2380
          - --quota-backend-bytes
          - "8589934592"
          - --pre-vote
          - "true"
        env: [GOGC=400, ETCD_ENABLE_V2=true]
        dir: /
        log: /var/log/etcd-2.log
  - name: etcd-3
    host: c
    dataDir: /var/lib/etcd-3
    clientURLs: ['https://10.0.0.3:2379']
    peerURLs: ['https://10.0.0.3:2380']
    run:
      staticPod: /etc/kubernetes/manifests/etcd.yaml

# The credentials with which Salvor connects to etcd.
client:
  ca: /pki/ca.crt
  cert: /pki/c.crt
  key: /pki/c.key

# The load balancer in front of the API servers, and every host with a kubelet.
# api is the host's own API server, and kubeconfig is a file on that host with
# which Salvor can query it.
kubernetes:
  loadBalancer: https://lb.example
  nodes:
    - host: c
      name: cp-3
      kubelet: kubelet@x.service
      cri: /run/crio/crio.sock
      kubeconfig: /etc/kubernetes/admin.conf
      api: https://10.0.0.3:6443
      apiServer:
        staticPod: /etc/kubernetes/manifests/kube-apiserver.yaml
      controllerManager:
        staticPod: /etc/kubernetes/manifests/kube-controller-manager.yaml
      scheduler:
        systemd: kube-scheduler.service
    - host: b

# etcd snapshot files, and directories that contain them.
snapshots:
  - host: a
    path: /backup

# Files that record the highest revision ever seen, in case etcd itself is lost.
witnesses:
  - host: a
    path: /var/lib/witness.json

# The recovery time objective (rto) and recovery point objective (rpo).
objectives:
  rto: 15m
  rpo: 1m30s
