# Controllers of each kind that the quarantine tells apart, by the collection that takes each object.
- /apis/apiextensions.k8s.io/v1/customresourcedefinitions:
    metadata: {name: apps.kappctrl.k14s.io}
    spec: {group: kappctrl.k14s.io, scope: Namespaced, names: {kind: App, plural: apps},
      versions: [{name: v1alpha1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}
- /api/v1/namespaces/default/configmaps: {metadata: {name: settings}}
- /api/v1/persistentvolumes:
    {metadata: {name: lost}, spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], persistentVolumeReclaimPolicy: Delete,
      csi: {driver: disks.example.com, volumeHandle: vol-1}, claimRef: {namespace: default, name: lost, uid: lost}}}
- /apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations:
    {metadata: {name: dead}, webhooks: [{name: dead.example.com, sideEffects: None, admissionReviewVersions: [v1], clientConfig: {service: {namespace: default, name: dead}}}]}
- /apis/autoscaling/v2/namespaces/default/horizontalpodautoscalers:
    {metadata: {name: web}, spec: {minReplicas: 3, maxReplicas: 5, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}}}
- /api/v1/namespaces/default/pods: {metadata: {name: kustomize-controller}, spec: {serviceAccountName: kustomize-controller, containers: [{name: c, image: i}]}}
- /api/v1/namespaces/default/pods: {metadata: {name: kapp-controller}, spec: {serviceAccountName: kapp-controller, containers: [{name: c, image: i}]}}
- /api/v1/namespaces/default/pods: {metadata: {name: installer}, spec: {serviceAccountName: installer, containers: [{name: c, image: i}]}}
- /api/v1/namespaces/default/pods: {metadata: {name: token-operator}, spec: {serviceAccountName: token-operator, containers: [{name: c, image: i}]}}
- /api/v1/namespaces/default/pods: {metadata: {name: proxy}, spec: {serviceAccountName: login-proxy, containers: [{name: c, image: i}]}}
- /api/v1/namespaces/default/pods: {metadata: {name: disks}, spec: {serviceAccountName: disks, containers: [{name: c, image: "sig-storage/csi-provisioner:v5"}]}}
- /api/v1/namespaces/default/pods: {metadata: {name: ipam}, spec: {serviceAccountName: spiderpool-agent, containers: [{name: c, image: i}]}}
- /api/v1/namespaces/default/pods:
    metadata: {name: postgres-0, ownerReferences: [{apiVersion: workloads.kubeblocks.io/v1, kind: InstanceSet, name: postgres, uid: x, controller: true}]}
    spec: {serviceAccountName: postgres, containers: [{name: c, image: i}], volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]}
- /apis/rbac.authorization.k8s.io/v1/clusterroles: {metadata: {name: accounts}, rules: [{apiGroups: [""], resources: [serviceaccounts], verbs: [impersonate]}]}
- /apis/rbac.authorization.k8s.io/v1/clusterroles: {metadata: {name: anyone}, rules: [{apiGroups: [""], resources: [users, serviceaccounts], verbs: [impersonate]}]}
- /apis/rbac.authorization.k8s.io/v1/clusterroles: {metadata: {name: tokens}, rules: [{apiGroups: [""], resources: [serviceaccounts/token], verbs: [create]}]}
- /apis/rbac.authorization.k8s.io/v1/clusterrolebindings:
    metadata: {name: admins}
    roleRef: {kind: ClusterRole, name: cluster-admin}
    subjects:
    - {kind: ServiceAccount, namespace: default, name: kustomize-controller}
    - {kind: ServiceAccount, namespace: default, name: tenant}
    - {kind: ServiceAccount, namespace: kube-system, name: argocd-manager}
    - {kind: ServiceAccount, namespace: default, name: app}
    - {kind: ServiceAccount, namespace: default, name: disks}
    - {kind: ServiceAccount, namespace: default, name: spiderpool-agent}
    - {kind: ServiceAccount, namespace: default, name: postgres}
- /apis/rbac.authorization.k8s.io/v1/clusterrolebindings:
    metadata: {name: accounts}
    roleRef: {kind: ClusterRole, name: accounts}
    subjects:
    - {kind: ServiceAccount, namespace: default, name: installer}
- /apis/rbac.authorization.k8s.io/v1/clusterrolebindings:
    metadata: {name: anyone}
    roleRef: {kind: ClusterRole, name: anyone}
    subjects:
    - {kind: ServiceAccount, namespace: default, name: login-proxy}
- /apis/rbac.authorization.k8s.io/v1/clusterrolebindings:
    metadata: {name: tokens}
    roleRef: {kind: ClusterRole, name: tokens}
    subjects:
    - {kind: ServiceAccount, namespace: default, name: kapp-controller}
    - {kind: ServiceAccount, namespace: default, name: token-operator}
- /apis/kappctrl.k14s.io/v1alpha1/namespaces/default/apps:
    {apiVersion: kappctrl.k14s.io/v1alpha1, kind: App, metadata: {name: shop}, spec: {serviceAccountName: app}}
