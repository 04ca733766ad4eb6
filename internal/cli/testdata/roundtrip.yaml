# An object of every built-in kind, and custom resources in the style of common operators, in creation order.
# The test uses the version that the API server prefers, and skips the kinds that it does not serve.
# Namespaced objects go into "shop". "patch" maps a subresource to a merge patch.
- {kind: Namespace, metadata: {name: shop, labels: {team: a}}}
- {kind: PriorityClass, metadata: {name: high}, value: 1000}
- {kind: RuntimeClass, metadata: {name: sandbox}, handler: runsc, overhead: {podFixed: {cpu: 10m}}}
- {kind: IngressClass, metadata: {name: front}, spec: {controller: example.org/front}}
- {kind: CSIDriver, metadata: {name: disk.example.org}, spec: {attachRequired: false}}
- {kind: StorageClass, metadata: {name: fast}, provisioner: disk.example.org, parameters: {encrypted: "true"}}
- {kind: VolumeAttributesClass, metadata: {name: gold}, driverName: disk.example.org, parameters: {iops: "5000"}}
- {kind: ServiceCIDR, metadata: {name: more}, spec: {cidrs: [10.97.0.0/24]}}
- {kind: DeviceClass, metadata: {name: gpu}, spec: {}}
- {kind: ResourceClaim, metadata: {name: gpu}, spec: &devices {devices: {requests: [{name: one, exactly: {deviceClassName: gpu}}]}}}
- {kind: ResourceClaimTemplate, metadata: {name: gpu}, spec: {spec: *devices}}
- kind: PriorityLevelConfiguration
  metadata: {name: batch}
  spec: {type: Limited, limited: {assuredConcurrencyShares: 7, nominalConcurrencyShares: 7, limitResponse: {type: Reject}}}
- {kind: FlowSchema, metadata: {name: batch}, spec: {priorityLevelConfiguration: {name: batch}}}
- {kind: LimitRange, metadata: {name: sizes}, spec: {limits: [{type: PersistentVolumeClaim, max: {storage: 1Ti}}]}}
- {kind: Secret, metadata: {name: registry}, type: kubernetes.io/dockerconfigjson, stringData: {.dockerconfigjson: "{}"}}
- {kind: ServiceAccount, metadata: {name: robot}, imagePullSecrets: [{name: registry}]}
- {kind: ServiceAccount, metadata: {name: default}, automountServiceAccountToken: false}
- {kind: Secret, metadata: {name: robot-token, annotations: {kubernetes.io/service-account.name: robot}}, type: kubernetes.io/service-account-token}
- {kind: Secret, metadata: {name: tls}, immutable: true, data: {key: AP8=}}
- {kind: Secret, metadata: {name: mount}, data: {key: AP8=}}
- kind: ConfigMap
  metadata: {name: texts}
  data: {"on": "no", tab: "\tall:\n\techo\n", blank: "\n\n  a\n", documents: "a\n---\nb\n", windows: "a\r\nb", merge: "<<", mode: "0644"}
  binaryData: {bytes: AP8=}
- {kind: ConfigMap, metadata: {name: child, ownerReferences: [{kind: ConfigMap, name: texts}]}}
- kind: PersistentVolume
  metadata: {name: disk}
  spec:
    capacity: {storage: 1Gi}
    accessModes: [ReadWriteOnce]
    storageClassName: fast
    claimRef: {namespace: shop, name: data-db-0}
    csi: {driver: disk.example.org, volumeHandle: vol-1, nodeStageSecretRef: {namespace: shop, name: mount}}
- {kind: Role, metadata: {name: reader}, rules: &rules [{apiGroups: [""], resources: [pods], verbs: [get]}]}
- {kind: ClusterRole, metadata: {name: "shop:reader"}, rules: *rules}
- {kind: RoleBinding, metadata: {name: reader}, roleRef: {kind: Role, name: reader}, subjects: &robot [{kind: ServiceAccount, namespace: shop, name: robot}]}
- {kind: ClusterRoleBinding, metadata: {name: "shop:reader"}, roleRef: {kind: ClusterRole, name: "shop:reader"}, subjects: *robot}
- {kind: NetworkPolicy, metadata: {name: closed}, spec: {podSelector: {}, ingress: [{}]}}
- {kind: PodDisruptionBudget, metadata: {name: all}, spec: {minAvailable: 50%, selector: {}}}
- kind: Service
  metadata: {name: web}
  spec: {type: LoadBalancer, externalTrafficPolicy: Local, clusterIP: 10.96.0.10, selector: &labels {app: web}, ports: [{port: 443}]}
- {kind: Service, metadata: {name: outside}, spec: {clusterIP: None, ports: [{port: 5432}]}}
- {kind: Service, metadata: {name: alias}, spec: {type: ExternalName, externalName: db.example.org}}
- {kind: Endpoints, metadata: {name: outside}, subsets: [{addresses: [{ip: 192.0.2.1}], ports: [{port: 5432}]}]}
- {kind: EndpointSlice, metadata: {name: outside-1, labels: {kubernetes.io/service-name: outside}}, addressType: IPv4, endpoints: [{addresses: [192.0.2.2]}]}
- kind: Ingress
  metadata: {name: web}
  spec: {ingressClassName: front, tls: [{secretName: tls}], defaultBackend: {service: {name: outside, port: {number: 5432}}}}
- kind: Pod
  metadata: {name: debugged, labels: *labels}
  spec: &pod
    serviceAccountName: robot
    priorityClassName: high
    runtimeClassName: sandbox
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: zone, labelSelector: {}, matchLabelKeys: [app]}]}}
    volumes: [{name: token, secret: {secretName: robot-token}}, {name: extra, configMap: {name: absent, optional: true}}]
    containers: &containers [{name: web, image: web, envFrom: [{configMapRef: {name: texts}}]}]
  patch: {ephemeralcontainers: {spec: {ephemeralContainers: [{name: debugger, image: shell}]}}}
- {kind: PodTemplate, metadata: {name: web}, template: &template {metadata: {labels: *labels}, spec: *pod}}
- {kind: ReplicationController, metadata: {name: web}, spec: {template: *template}}
- {kind: ReplicaSet, metadata: {name: web}, spec: &workload {selector: {matchLabels: *labels}, template: *template}}
- {kind: Deployment, metadata: {name: web}, spec: *workload}
- {kind: DaemonSet, metadata: {name: web}, spec: *workload}
- kind: StatefulSet
  metadata: {name: db}
  spec:
    <<: *workload
    volumeClaimTemplates: [{metadata: {name: data}, spec: &claim {accessModes: [ReadWriteOnce], storageClassName: fast, resources: {requests: {storage: 1Gi}}}}]
- {kind: PersistentVolumeClaim, metadata: {name: data-db-0, ownerReferences: [{kind: StatefulSet, name: db, controller: true}]}, spec: {<<: *claim, volumeName: disk}}
- {kind: ControllerRevision, metadata: {name: web-1}, revision: 1, data: {a: b}}
- {kind: Job, metadata: {name: migrate}, spec: &job {completionMode: Indexed, completions: 2, template: {spec: {restartPolicy: Never, containers: *containers}}}}
- {kind: CronJob, metadata: {name: report}, spec: {schedule: "*/5 * * * *", jobTemplate: {spec: *job}}}
- kind: HorizontalPodAutoscaler
  metadata: {name: web}
  spec:
    scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}
    maxReplicas: 5
    behavior: {scaleDown: {stabilizationWindowSeconds: 60}}
    metrics:
    - {type: Resource, resource: {name: memory, target: &average {type: AverageValue, averageValue: 1Gi}}}
    - {type: Pods, pods: {metric: &metric {name: rate, selector: {matchLabels: *labels}}, target: *average}}
    - {type: External, external: {metric: *metric, target: &value {type: Value, value: "30"}}}
    - {type: Object, object: {metric: *metric, describedObject: {kind: Service, name: web}, target: *value}}
    - {type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 70}}}
# A database operator keeps the ID of the cloud resource in the status subresource.
- kind: CustomResourceDefinition
  metadata: {name: databases.example.org}
  spec:
    group: example.org
    scope: Namespaced
    names: {kind: Database, plural: databases}
    versions:
    - &version
      name: v1
      served: true
      storage: false
      subresources: {status: {}}
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec: {type: object, x-kubernetes-preserve-unknown-fields: true, properties: {instances: {type: integer, default: 3}}}
            status: {type: object, properties: {id: {type: string}}}
    - {<<: *version, name: v1beta1, served: false, storage: true}
# A workflow engine has no status subresource, and would run a workflow without a status again.
- kind: CustomResourceDefinition
  metadata: {name: workflows.example.org}
  spec:
    group: example.org
    scope: Namespaced
    names: {kind: Workflow, plural: workflows}
    versions: &schemaless [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
- kind: CustomResourceDefinition
  metadata: {name: clusterissuers.example.org}
  spec: {group: example.org, scope: Cluster, names: {kind: ClusterIssuer, plural: clusterissuers}, versions: *schemaless}
- {kind: ClusterIssuer, metadata: {name: ca}, spec: {privateKeySecretRef: {namespace: shop, name: tls}}}
- kind: Database
  metadata: {name: main, finalizers: [example.org/cleanup]}
  spec: {issuerRef: {kind: ClusterIssuer, name: ca}, storage: {storageClass: fast}, ratio: 0.25, values: {"<<": {a: b}}}
  patch: {status: {status: {id: db-4711}}}
- {kind: Secret, metadata: {name: main-password, ownerReferences: [{kind: Database, name: main, controller: true}]}, data: {key: AP8=}}
- {kind: Workflow, metadata: {name: payout}, spec: {chat: 1234567890123456789}, status: {phase: Succeeded}}
- {kind: ResourceQuota, metadata: {name: counts}, spec: {hard: {services: "9"}}}
- kind: ValidatingAdmissionPolicy
  metadata: {name: closed}
  spec:
    matchConstraints: &match {resourceRules: &deployments [{apiGroups: [apps], apiVersions: [v1], resources: [deployments], operations: [CREATE]}]}
    validations: [{expression: "true"}]
- {kind: ValidatingAdmissionPolicyBinding, metadata: {name: closed}, spec: {policyName: closed, validationActions: [Deny]}}
- kind: MutatingAdmissionPolicy
  metadata: {name: labels}
  spec: {matchConstraints: *match, reinvocationPolicy: Never, mutations: [{patchType: ApplyConfiguration, applyConfiguration: {expression: "Object{}"}}]}
- {kind: MutatingAdmissionPolicyBinding, metadata: {name: labels}, spec: {policyName: labels}}
- {kind: DeviceTaintRule, metadata: {name: broken}, spec: {deviceSelector: {driver: gpu.example.org}, taint: {key: example.org/broken, effect: NoSchedule}}}
- kind: ClusterTrustBundle
  metadata: {name: roots}
  spec:
    trustBundle: |
      -----BEGIN CERTIFICATE-----
      MIIBOjCB7aADAgECAhQ9ku98d5492wRlD9wtPzuwuJgZmjAFBgMrZXAwEjEQMA4G
      A1UEAwwHZXhhbXBsZTAgFw0yNjEyMzEyMDQyNDRaGA8yMTI2MTIwNzIwNDI0NFow
      EjEQMA4GA1UEAwwHZXhhbXBsZTAqMAUGAytlcAMhAGcbOwf+KcQZfyfkwfgdk0Pq
      ZWyu8bZWIKxPYzCXWJjKo1MwUTAdBgNVHQ4EFgQUkoNCvA6HumN/dHA7WyBhdcUa
      9qQwHwYDVR0jBBgwFoAUkoNCvA6HumN/dHA7WyBhdcUa9qQwDwYDVR0TAQH/BAUw
      AwEB/zAFBgMrZXADQQB//MQGLxX7n+HKtBwMIXqgs985UCL+K+c+3sTxgFg/KCqJ
      GhK4jpK1WAKDiox6DKh4uFsuwk9+ixOquCrfoocL
      -----END CERTIFICATE-----
# These webhooks fail closed, and guard their own backend.
- kind: ValidatingWebhookConfiguration
  metadata: {name: guard}
  webhooks: &hooks [{name: guard.example.org, sideEffects: None, admissionReviewVersions: [v1], rules: *deployments, clientConfig: {service: &backend {namespace: shop, name: web}}}]
- {kind: MutatingWebhookConfiguration, metadata: {name: guard}, webhooks: *hooks}
- {kind: APIService, metadata: {name: v1.metrics.example.org}, spec: {group: metrics.example.org, version: v1, groupPriorityMinimum: 100, versionPriority: 10, service: *backend}}
