# A node that stays Ready without a kubelet.
apiVersion: v1
kind: Node
metadata: {name: here}
status: {conditions: [{type: Ready, status: "True"}]}
---
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata: {name: here, namespace: kube-node-lease}
spec: {holderIdentity: here, renewTime: "2100-01-01T00:00:00.000000Z"}
