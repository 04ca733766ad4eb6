cluster: prod
hosts: [{name: here, via: local, stateDir: $DIR/state}]
members:
- {name: default, host: here, dataDir: $DIR/etcd, clientURLs: ["$ETCD"], peerURLs: ["$PEER"], run: {systemd: prod-etcd.service}}
kubernetes:
  nodes:
  - {host: here, kubeconfig: $KUBECONFIG, api: "$URL", kubelet: prod-kubelet.service, cri: $DIR/none.sock, apiServer: {systemd: prod-apiserver.service}}
