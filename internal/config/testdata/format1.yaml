# What Salvor knows of one control plane: its machines, its etcd members and
# where its snapshots lie. Every field: docs/CONFIG.md; for editors:
# docs/salvor.schema.json. Keep a copy of this file away from these machines.
#
# Next: salvor diagnose
#
# To look at:
# - etcd-9 is elsewhere: a note so long that it has to be broken into two lines
#   of comment

# A name for people; it appears in reports.
cluster: prod

# Which cluster this is, as `salvor init` saw it. `salvor init --new-cluster`
# records it again.
identity:
  kubeSystemUID: 5b0e-11
  ca: 9f86d081
  revision: 20361

# The machines. via: ssh reaches another one, local works in the salvor process
# itself, child in a child process on this machine. stateDir holds Salvor's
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

# The etcd members that the cluster ought to have. run says who starts and stops
# a member: a systemd unit, a kubelet from a static pod's manifest, or Salvor
# itself with a command.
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

# What Salvor shows etcd when it asks a live member.
client:
  ca: /pki/ca.crt
  cert: /pki/c.crt
  key: /pki/c.key

# What stands on the members: the load balancer before the API servers, and
# every machine with a kubelet. api is the machine's own API server, kubeconfig
# a file there with which Salvor may ask it.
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

# Files that are etcd snapshots, and folders that hold some.
snapshots:
  - host: a
    path: /backup

# Files that note the highest revision ever seen, for the day when etcd itself
# is lost.
witnesses:
  - host: a
    path: /var/lib/witness.json

# What was promised: time until recovered (rto), and how much may be lost (rpo).
objectives:
  rto: 15m
  rpo: 1m30s
