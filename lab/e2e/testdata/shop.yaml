# A namespace with something of everything, in the order in which shop_test.go makes it.
{{define "around"}}
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.example.com, labels: {story: shop}}
spec:
  group: example.com
  scope: Namespaced
  names: {plural: widgets, kind: Widget, shortNames: [wd]}
  versions:
  - name: v1
    served: true
    storage: true
    additionalPrinterColumns: [{name: Size, type: integer, jsonPath: .spec.size}]
    schema: {openAPIV3Schema: {type: object, properties: {spec: {type: object, properties: {size: {type: integer}}}}}}
{{range 2}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: shop-{{.}}, labels: {story: shop}}
spec:
  capacity: {storage: 1Gi}
  accessModes: [ReadWriteOnce]
  persistentVolumeReclaimPolicy: Retain
  hostPath: {path: /var/lib/shop/{{.}}, type: DirectoryOrCreate}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [worker-1]}]}]}}
{{end}}
---
{apiVersion: v1, kind: Namespace, metadata: {name: shop, labels: {story: shop}}}
{{end}}

{{define "inside"}}
{{range .Each}}
---
apiVersion: example.com/v1
kind: Widget
metadata: {namespace: shop, name: w-{{.}}, finalizers: [example.com/clean]}
spec: {size: {{.}}}
---
apiVersion: v1
kind: Secret
metadata: {namespace: shop, name: web-{{.}}}
stringData: {PASSWORD: open-sesame-{{.}}}
---
apiVersion: v1
kind: ConfigMap
metadata: {namespace: shop, name: web-{{.}}, labels: {legacy: "{{eq . 5 6}}"}}
data: {number: "{{.}}"}
---
apiVersion: v1
kind: ServiceAccount
metadata: {namespace: shop, name: web-{{.}}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {namespace: shop, name: web-{{.}}}
rules: [{apiGroups: [""], resources: [pods], verbs: [get]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {namespace: shop, name: web-{{.}}}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: web-{{.}}}
subjects: [{kind: ServiceAccount, namespace: shop, name: web-{{.}}}]
{{end}}
{{range 4}}
---
apiVersion: v1
kind: Service
metadata: {namespace: shop, name: web-{{.}}}
spec: {type: NodePort, selector: {app: web-{{.}}}, ports: [{port: 8080}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {namespace: shop, name: web-{{.}}}
spec:
  selector: {matchLabels: {app: web-{{.}}}}
  template:
    metadata: {labels: {app: web-{{.}}}}
    spec:
      serviceAccountName: web-{{.}}
      terminationGracePeriodSeconds: 1
      containers: [{name: web, image: "{{$.Image}}", envFrom: [{secretRef: {name: web-{{.}}}}]}]
{{end}}
---
apiVersion: v1
kind: Service
metadata: {namespace: shop, name: outside}
spec: {ports: [{port: 5432}]}
---
apiVersion: v1
kind: Endpoints
metadata: {namespace: shop, name: outside}
subsets: [{addresses: [{ip: 10.77.0.14}], ports: [{port: 5432}]}]
---
apiVersion: v1
kind: ResourceQuota
metadata: {namespace: shop, name: most}
spec: {hard: {pods: "20"}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {namespace: shop, name: db}
spec: {minAvailable: 1, selector: {matchLabels: {app: db}}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {namespace: shop, name: db}
spec:
  replicas: 2
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      terminationGracePeriodSeconds: 1
      containers: [{name: db, image: "{{.Image}}", volumeMounts: [{name: data, mountPath: /data}]}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
{{end}}

{{define "owned"}}
{{range .}}
---
apiVersion: v1
kind: Secret
metadata:
  namespace: shop
  name: of-{{.Metadata.Name}}
  ownerReferences: [{apiVersion: example.com/v1, kind: Widget, name: {{.Metadata.Name}}, uid: {{.Metadata.UID}}, controller: true}]
stringData: {password: {{.Metadata.UID}}}
{{end}}
{{end}}

{{define "webhook"}}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: strict, labels: {story: shop}}
webhooks:
- name: strict.example.com
  clientConfig: {url: "{{.URL}}", caBundle: {{.CA}}}
  objectSelector: {matchExpressions: [{key: legacy, operator: Exists}]}
  rules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [configmaps]}]
  sideEffects: None
  admissionReviewVersions: [v1]
{{end}}
