# Objects as a backup may find them, by the collection that takes each.
- /api/v1/namespaces: {metadata: {name: shop}}
- /api/v1/nodes: {metadata: {name: n1, labels: {kubernetes.io/hostname: host1}}, status: {nodeInfo: {kubeletVersion: v1.36.0}}}
- /api/v1/nodes: {metadata: {name: gone}}
- /apis/coordination.k8s.io/v1/namespaces/kube-system/leases: {metadata: {name: kube-scheduler}}
- /api/v1/namespaces/shop/configmaps: {metadata: {name: old}}
- /api/v1/namespaces/shop/configmaps: {metadata: {name: orphan, ownerReferences: [{apiVersion: v1, kind: Secret, name: gone, uid: gone}]}}
- /api/v1/namespaces/shop/pods: {metadata: {name: operator}, spec: {nodeName: n1, serviceAccountName: operator, containers: &c [{name: c, image: "db:15"}]}}
- /api/v1/namespaces/shop/pods: {metadata: {name: dns}, spec: {nodeName: n1, serviceAccountName: external-dns, containers: *c}}
- /api/v1/namespaces/shop/pods: {metadata: {name: csi}, spec: {nodeName: n1, serviceAccountName: csi, containers: *c}}
- /api/v1/namespaces/kube-system/pods: {metadata: {name: network}, spec: {nodeName: n1, serviceAccountName: calico-node, containers: *c}}
- /api/v1/namespaces/shop/pods: {metadata: {name: payroll}, spec: &once {nodeName: n1, restartPolicy: Never, containers: *c}}
- /api/v1/namespaces/shop/pods: {metadata: {name: running}, spec: *once}
- /api/v1/namespaces/shop/pods: {metadata: {name: unasked}, spec: {nodeName: gone, restartPolicy: Never, containers: *c}}
- /api/v1/namespaces/shop/pods: {metadata: {name: db}, spec: {nodeName: n1, containers: *c, volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]}}
- /api/v1/namespaces/shop/pods:
    metadata: {name: patroni-0, ownerReferences: [{apiVersion: apps/v1, kind: StatefulSet, name: patroni, uid: x, controller: true}]}
    spec: {nodeName: n1, serviceAccountName: patroni, containers: *c, volumes: [{name: v, persistentVolumeClaim: {claimName: other}}]}
- /apis/rbac.authorization.k8s.io/v1/clusterrolebindings:
    metadata: {name: programs}
    roleRef: {kind: ClusterRole, name: cluster-admin}
    subjects:
    - {kind: ServiceAccount, namespace: shop, name: operator}
    - {kind: ServiceAccount, namespace: shop, name: external-dns}
    - {kind: ServiceAccount, namespace: shop, name: csi}
    - {kind: ServiceAccount, namespace: shop, name: pipeline}
    - {kind: ServiceAccount, namespace: shop, name: patroni}
    - {kind: ServiceAccount, namespace: kube-system, name: calico-node}
- /apis/rbac.authorization.k8s.io/v1/clusterroles: {metadata: {name: deploy}, rules: [{apiGroups: ["", batch], resources: [configmaps, jobs], verbs: ["*"]}]}
- /apis/rbac.authorization.k8s.io/v1/clusterrolebindings:
    {metadata: {name: deploy}, roleRef: {kind: ClusterRole, name: deploy}, subjects: [{kind: User, name: "system:serviceaccount:shop:argocd-manager"}]}
- /apis/apps/v1/namespaces/shop/deployments:
    {metadata: {name: web}, spec: {selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: {containers: *c}}}}
- /apis/autoscaling/v2/namespaces/shop/horizontalpodautoscalers:
    {metadata: {name: web}, spec: {minReplicas: 3, maxReplicas: 5, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}}}
- /apis/batch/v1/namespaces/shop/jobs: {metadata: {name: old}, spec: {template: {spec: *once}}}
- /apis/batch/v1/namespaces/shop/cronjobs:
    {metadata: {name: due}, spec: {schedule: "@hourly", jobTemplate: {spec: {template: {spec: *once}}}}, status: {lastScheduleTime: "2020-01-01T00:00:00Z"}}
- /apis/batch/v1/namespaces/shop/cronjobs: {metadata: {name: later}, spec: {schedule: "0 0 29 2 *", jobTemplate: {spec: {template: {spec: *once}}}}}
- /api/v1/persistentvolumes:
    {metadata: {name: data}, spec: &pv {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], persistentVolumeReclaimPolicy: Delete,
      csi: {driver: disks.example.com, volumeHandle: vol-1}, claimRef: {namespace: shop, name: data}}}
- /api/v1/persistentvolumes: {metadata: {name: lost}, spec: {<<: *pv, claimRef: {namespace: shop, name: lost, uid: lost}}}
- /api/v1/persistentvolumes: {metadata: {name: unwanted}, spec: *pv, status: {phase: Released}}
- /apis/discovery.k8s.io/v1/namespaces/shop/endpointslices:
    {metadata: {name: stale, labels: {kubernetes.io/service-name: stale}}, addressType: IPv4, endpoints: [{addresses: [10.244.0.9], targetRef: {uid: replaced}}]}
- /apis/discovery.k8s.io/v1/namespaces/shop/endpointslices:
    {metadata: {name: alive, labels: {kubernetes.io/service-name: alive}}, addressType: IPv4, endpoints: [{addresses: [10.244.0.8], targetRef: {uid: alive}}]}
- /apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations:
    metadata: {name: two}
    webhooks:
    - &hook {name: stale.example.com, sideEffects: None, admissionReviewVersions: [v1], clientConfig: {service: {namespace: shop, name: stale}}}
    - {<<: *hook, name: alive.example.com, clientConfig: {service: {namespace: shop, name: alive}}}
- /apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations:
    metadata: {name: dead}
    webhooks: [{<<: *hook, clientConfig: {service: {namespace: shop, name: dead}}, rules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]}]
