# The objects of TestIntegrationConsoleDeleted.
- /api/v1/namespaces: {metadata: {name: shop}}
- /api/v1/namespaces: {metadata: {name: billing, labels: {team: payments}}}
- /api/v1/namespaces/shop/secrets:
    metadata:
      name: database
      annotations:
        kubectl.kubernetes.io/last-applied-configuration: '{"stringData":{"fruit":"tangerine"}}'
        example.com/copy: tangerine
    stringData: {fruit: tangerine}
- /api/v1/namespaces/shop/secrets: {metadata: {name: rotated}, stringData: {fruit: tangerine, same: tangerine}}
- /api/v1/namespaces/shop/configmaps:
    metadata: {name: settings}
    data: {currency: EUR, url: "postgres://shop:tangerine@db/shop", workers: "8"}
- /api/v1/namespaces/shop/serviceaccounts: {metadata: {name: checkout}}
- /apis/apps/v1/namespaces/shop/deployments:
    metadata: {name: checkout}
    spec:
      replicas: 3
      selector: {matchLabels: {app: checkout}}
      template:
        metadata: {labels: {app: checkout}}
        spec:
          serviceAccountName: checkout
          containers:
          - name: app
            image: example.com/checkout:2.4.1
            env: [{name: API_TOKEN, value: tangerine}]
            envFrom: [{secretRef: {name: database}}]
- /api/v1/namespaces/shop/pods:
    metadata:
      name: checkout-7d9f-x2k4q
      ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: checkout-7d9f, uid: u, controller: true}]
    spec: {containers: [{name: app, image: example.com/checkout:2.4.1}]}
- /apis/rbac.authorization.k8s.io/v1/namespaces/shop/roles:
    metadata: {name: '"><img id=injected src=x>&amp;'}
    rules: [{apiGroups: [""], resources: [pods], verbs: [get]}]
- /api/v1/namespaces/billing/configmaps: {metadata: {name: rates}, data: {vat: "19"}}
- /api/v1/namespaces/billing/secrets:
    metadata: {name: bank, annotations: {copy: tangerine}}
    stringData: {fruit: tangerine}
# Once it is bound, this policy quotes a Secret in base64 and as plain text.
- /apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies:
    metadata: {name: quotes}
    spec:
      matchConstraints: {resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [secrets]}]}
      validations:
      - expression: object.metadata.name != 'bank'
        messageExpression: "'too weak is ' + string(object.data.fruit) + ' or ' + string(object.metadata.annotations.copy)"
