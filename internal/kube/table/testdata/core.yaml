# Objects that a real API server takes, for TestIntegrationTablesOfRealServer. What stands under
# "status" is sent to the status subresource; "after: delete" deletes the object, whose
# finalizer keeps it.
apiVersion: v1
kind: Namespace
metadata: {name: shop}
---
apiVersion: v1
kind: Namespace
metadata: {name: leaving}
after: delete
---
apiVersion: v1
kind: Node
metadata: {name: node-1, labels: {node-role.kubernetes.io/control-plane: "", node-role.kubernetes.io/etcd: "", kubernetes.io/role: master}}
spec: {unschedulable: true}
status:
  conditions:
  - {type: Ready, status: "True", reason: KubeletReady, message: ready, lastHeartbeatTime: "2026-01-01T00:00:00Z", lastTransitionTime: "2026-01-01T00:00:00Z"}
  - {type: DiskPressure, status: "True", reason: Full, message: full, lastHeartbeatTime: "2026-01-01T00:00:00Z", lastTransitionTime: "2026-01-01T00:00:00Z"}
  addresses: [{type: Hostname, address: node-1}, {type: InternalIP, address: 10.0.0.1}, {type: InternalIP, address: "fd00::1"}, {type: ExternalIP, address: 192.0.2.1}]
  nodeInfo: {kubeletVersion: v1.36.3, osImage: Debian GNU/Linux 12, kernelVersion: 6.1.0, containerRuntimeVersion: "containerd://2.1.0", architecture: amd64, bootID: a, machineID: b, systemUUID: c, operatingSystem: linux, kubeProxyVersion: ""}
---
apiVersion: v1
kind: Node
metadata: {name: node-2}
status:
  conditions: [{type: Ready, status: Unknown, reason: NodeStatusUnknown, message: silent, lastHeartbeatTime: "2026-01-01T00:00:00Z", lastTransitionTime: "2026-01-01T00:00:00Z"}]
---
apiVersion: v1
kind: Node
metadata: {name: node-3}
---
apiVersion: v1
kind: Pod
metadata: {name: runs, namespace: shop, labels: {app: web}}
spec:
  nodeName: node-1
  readinessGates: [{conditionType: example.org/a}, {conditionType: example.org/b}]
  initContainers: [{name: setup, image: "busybox:1"}, {name: proxy, image: "proxy:2", restartPolicy: Always}]
  containers: [{name: a, image: "a:1"}, {name: b, image: "b:1"}]
status:
  phase: Running
  podIP: 10.1.0.1
  podIPs: [{ip: 10.1.0.1}, {ip: "fd01::1"}]
  conditions: [{type: Initialized, status: "True"}, {type: Ready, status: "True"}, {type: example.org/a, status: "True"}]
  initContainerStatuses:
  - {name: setup, image: "busybox:1", imageID: x, ready: true, restartCount: 3, state: {terminated: {exitCode: 0, reason: Completed}}, lastState: {terminated: {exitCode: 1, finishedAt: "2026-01-02T00:00:00Z"}}}
  - {name: proxy, image: "proxy:2", imageID: x, ready: true, started: true, restartCount: 2, state: {running: {startedAt: "2026-01-02T00:00:00Z"}}, lastState: {terminated: {exitCode: 1, finishedAt: "2026-01-03T00:00:00Z"}}}
  containerStatuses:
  - {name: a, image: "a:1", imageID: x, ready: true, started: true, restartCount: 1, state: {running: {startedAt: "2026-01-02T00:00:00Z"}}, lastState: {terminated: {exitCode: 1, finishedAt: "2026-01-04T00:00:00Z"}}}
  - {name: b, image: "b:1", imageID: x, ready: false, started: true, restartCount: 0, state: {running: {startedAt: "2026-01-02T00:00:00Z"}}}
---
apiVersion: v1
kind: Pod
metadata: {name: stuck, namespace: shop}
spec: &two {initContainers: [{name: setup, image: "busybox:1"}, {name: more, image: "busybox:1"}], containers: [{name: a, image: "a:1"}, {name: b, image: "b:1"}]}
status:
  phase: Pending
  nominatedNodeName: node-2
  initContainerStatuses:
  - {name: setup, image: "busybox:1", imageID: x, ready: false, restartCount: 12, state: {waiting: {reason: CrashLoopBackOff}}, lastState: {terminated: {exitCode: 1, finishedAt: "2026-01-02T00:00:00Z"}}}
---
apiVersion: v1
kind: Pod
metadata: {name: begins, namespace: shop}
spec: *two
status:
  phase: Pending
  initContainerStatuses:
  - {name: setup, image: "busybox:1", imageID: x, ready: true, restartCount: 0, state: {terminated: {exitCode: 0}}}
  - {name: more, image: "busybox:1", imageID: x, ready: false, restartCount: 0, state: {running: {startedAt: "2026-01-02T00:00:00Z"}}}
---
apiVersion: v1
kind: Pod
metadata: {name: killed, namespace: shop}
spec: *two
status:
  phase: Pending
  initContainerStatuses: [{name: setup, image: "busybox:1", imageID: x, ready: false, restartCount: 0, state: {terminated: {exitCode: 137, signal: 9}}}]
---
apiVersion: v1
kind: Pod
metadata: {name: done, namespace: shop}
spec: {restartPolicy: Never, containers: [{name: a, image: "a:1"}]}
status:
  phase: Succeeded
  containerStatuses: [{name: a, image: "a:1", imageID: x, ready: false, restartCount: 0, state: {terminated: {exitCode: 0, reason: Completed}}}]
---
apiVersion: v1
kind: Pod
metadata: {name: failed, namespace: shop}
spec: {restartPolicy: Never, containers: [{name: a, image: "a:1"}, {name: b, image: "b:1"}]}
status:
  phase: Failed
  containerStatuses:
  - {name: a, image: "a:1", imageID: x, ready: false, restartCount: 0, state: {terminated: {exitCode: 0, reason: Completed}}}
  - {name: b, image: "b:1", imageID: x, ready: false, restartCount: 0, state: {terminated: {exitCode: 3}}}
---
apiVersion: v1
kind: Pod
metadata: {name: evicted, namespace: shop}
spec: {containers: [{name: a, image: "a:1"}]}
status: {phase: Failed, reason: Evicted}
---
apiVersion: v1
kind: Pod
metadata: {name: gated, namespace: shop}
spec: {schedulingGates: [{name: example.org/wait}], containers: [{name: a, image: "a:1"}]}
---
apiVersion: v1
kind: Pod
metadata: {name: leaves, namespace: shop, finalizers: [example.org/keep]}
spec: {nodeName: node-1, containers: [{name: a, image: "a:1"}]}
status: {phase: Running}
after: delete
---
apiVersion: v1
kind: Pod
metadata: {name: lost, namespace: shop, finalizers: [example.org/keep]}
spec: {nodeName: node-1, containers: [{name: a, image: "a:1"}]}
status: {phase: Running, reason: NodeLost}
after: delete
---
apiVersion: v1
kind: PodTemplate
metadata: {name: template, namespace: shop}
template: {metadata: {labels: {app: web, tier: front}}, spec: {containers: [{name: a, image: "a:1"}, {name: b, image: "b:1"}]}}
---
apiVersion: v1
kind: ReplicationController
metadata: {name: old, namespace: shop}
spec: {replicas: 3, selector: {app: old}, template: {metadata: {labels: {app: old}}, spec: {containers: [{name: a, image: "a:1"}, {name: b, image: "b:1"}]}}}
status: {replicas: 2, readyReplicas: 1}
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: shop}
spec: {clusterIP: 10.96.1.1, externalIPs: [192.0.2.7, 192.0.2.8], selector: {app: web, tier: front}, ports: [{name: a, port: 80}, {name: b, port: 53, protocol: UDP}]}
---
apiVersion: v1
kind: Service
metadata: {name: headless, namespace: shop}
spec: {clusterIP: None}
---
apiVersion: v1
kind: Service
metadata: {name: node-port, namespace: shop}
spec: {type: NodePort, ports: [{port: 80, nodePort: 30080}]}
---
apiVersion: v1
kind: Service
metadata: {name: outside, namespace: shop}
spec: {type: ExternalName, externalName: db.example.org}
---
apiVersion: v1
kind: Service
metadata: {name: balanced, namespace: shop}
spec: {type: LoadBalancer, externalIPs: [192.0.2.9], ports: [{port: 443, nodePort: 30443}]}
status: {loadBalancer: {ingress: [{ip: 198.51.100.9}, {hostname: a-rather-long-name.example.org}, {ip: 198.51.100.10}]}}
---
apiVersion: v1
kind: Service
metadata: {name: pending, namespace: shop}
spec: {type: LoadBalancer, ports: [{port: 443, nodePort: 30444}]}
---
apiVersion: v1
kind: Endpoints
metadata: {name: web, namespace: shop}
subsets:
- {addresses: [{ip: 10.1.0.1}, {ip: "fd01::1"}], ports: [{name: a, port: 80}, {name: b, port: 443}]}
- {addresses: [{ip: 10.1.0.2}]}
---
apiVersion: v1
kind: Endpoints
metadata: {name: none, namespace: shop}
---
apiVersion: v1
kind: Event
metadata: {name: classic, namespace: shop}
involvedObject: {kind: Pod, name: stuck, namespace: shop, fieldPath: "spec.containers{a}"}
reason: BackOff
message: "  Back-off restarting\n"
type: Warning
source: {component: kubelet, host: node-1}
firstTimestamp: "2026-01-01T00:00:00Z"
lastTimestamp: "2026-01-09T00:00:00Z"
count: 7
---
apiVersion: events.k8s.io/v1
kind: Event
metadata: {name: newer, namespace: shop}
regarding: {kind: Pod, name: runs, namespace: shop}
reason: Scheduled
action: Binding
note: Assigned
type: Normal
eventTime: "2026-01-01T00:00:00.000000Z"
reportingController: default-scheduler
reportingInstance: scheduler-1
series: {count: 3, lastObservedTime: "2026-01-05T00:00:00.000000Z"}
---
apiVersion: v1
kind: Secret
metadata: {name: keys, namespace: shop}
type: kubernetes.io/basic-auth
stringData: {username: a, password: b}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: settings, namespace: shop}
data: {a: b}
binaryData: {c: AAE=}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: robot, namespace: shop}
---
apiVersion: v1
kind: LimitRange
metadata: {name: small, namespace: default}
spec: {limits: [{type: Container, max: {cpu: "4000"}}]}
---
apiVersion: v1
kind: ResourceQuota
metadata: {name: fair, namespace: default}
spec: {hard: {limits.cpu: "4000", requests.cpu: "2000", count/jobs.batch: "500", pods: "100"}}
status: {hard: {limits.cpu: "4000", requests.cpu: "2000", count/jobs.batch: "500", pods: "100"}, used: {limits.cpu: 1500m, requests.cpu: "0.5", pods: "4"}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: disk}
spec: {capacity: {storage: 10Gi}, accessModes: [ReadWriteMany, ReadWriteOnce], persistentVolumeReclaimPolicy: Retain, storageClassName: fast, hostPath: {path: /data}, claimRef: {namespace: shop, name: data}}
status: {phase: Released, reason: Gone}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: leaving, annotations: {volume.beta.kubernetes.io/storage-class: older}, finalizers: [example.org/keep]}
spec: {capacity: {storage: 1Ti}, accessModes: [ReadWriteOncePod], volumeMode: Block, hostPath: {path: /data}}
after: delete
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data, namespace: shop}
spec: {accessModes: [ReadOnlyMany], storageClassName: fast, volumeName: disk, resources: {requests: {storage: 5Gi}}}
status: {phase: Bound, accessModes: [ReadOnlyMany, ReadWriteOnce], capacity: {storage: 10Gi}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: waits, namespace: shop}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 5Gi}}}
