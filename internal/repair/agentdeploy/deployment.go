// Package agentdeploy defines the Kubernetes objects of the agent that `salvor protect` deploys in a
// managed cluster, and inspects them through its API. It writes nothing.
package agentdeploy

import (
	"encoding/json"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/repair/agentsetup"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
)

// The agent's Deployment in a managed cluster.
const (
	// Namespace holds the agent's objects, which all have the name ObjectName.
	Namespace  = "salvor"
	ObjectName = "salvor-agent"
	// FieldManager is also the value of the label that marks the objects as Salvor's.
	FieldManager = "salvor-protect"
	// PodPort serves the agent's health and metrics.
	PodPort = 9379
	// SecretDir is where the init container finds the Secret's files.
	SecretDir = "/etc/salvor/secret"
	// RootsFile is the name of the file with the trusted CAs. The image has none.
	RootsFile = "roots.pem"
	// PodServer is the API server's URL in a pod.
	PodServer = "https://kubernetes.default.svc"
	// PodKubeconfig names the token's file, because the kubelet replaces the token before it expires.
	PodKubeconfig = `apiVersion: v1
kind: Config
current-context: pod
contexts: [{name: pod, context: {cluster: pod, user: pod}}]
clusters: [{name: pod, cluster: {server: "` + PodServer + `", certificate-authority: ` + accountDir + `/ca.crt}}]
users: [{name: pod, user: {tokenFile: ` + accountDir + `/token}}]
`
)

const (
	accountDir       = "/var/run/secrets/kubernetes.io/serviceaccount"
	podUser          = 65532
	rbacGroup        = "rbac.authorization.k8s.io"
	nameLabel        = "app.kubernetes.io/name"
	managerLabel     = "app.kubernetes.io/managed-by"
	digestAnnotation = "salvor/settings"
	imageAnnotation  = "salvor/image"

	namespacePath  = "/api/v1/namespaces/" + Namespace
	accountPath    = namespacePath + "/serviceaccounts/" + ObjectName
	secretPath     = namespacePath + "/secrets/" + ObjectName
	deploymentPath = "/apis/apps/v1/namespaces/" + Namespace + "/deployments/" + ObjectName
)

// Deployment holds the settings of an agent in a managed cluster. It contains secrets.
type Deployment struct {
	Image string `json:"image"`
	// Files has the contents of the files in cluster.AgentDir, by name.
	Files map[string][]byte `json:"files"`
}

// Encode returns the settings as JSON.
func (d Deployment) Encode() []byte {
	b, _ := json.Marshal(d) // strings and bytes always encode
	return b
}

// Digest identifies the settings without revealing them.
func (d Deployment) Digest() string { return hostfiles.Digest(d.Encode()) }

// Object is a Kubernetes object and its API path.
type Object struct {
	Path string
	Body map[string]any
}

type fields = map[string]any

// Objects returns the agent's objects, in the order in which to apply them.
func (d Deployment) Objects() []Object {
	object := func(path, version, kind string, body fields) Object {
		body["apiVersion"], body["kind"] = version, kind
		body["metadata"] = fields{"name": ObjectName, "labels": fields{nameLabel: ObjectName, managerLabel: FieldManager}, "annotations": fields{imageAnnotation: d.Image}}
		return Object{path, body}
	}
	const rbac = rbacGroup + "/v1"
	return []Object{
		// The namespace has no label, so it is never deleted: it may hold other objects.
		{namespacePath, fields{"apiVersion": "v1", "kind": "Namespace", "metadata": fields{"name": Namespace}}},
		object(accountPath, "v1", "ServiceAccount", fields{}),
		object("/apis/"+rbac+"/clusterroles/"+ObjectName, rbac, "ClusterRole", fields{"rules": readOnlyRules()}),
		object("/apis/"+rbac+"/clusterrolebindings/"+ObjectName, rbac, "ClusterRoleBinding", fields{
			"roleRef":  fields{"apiGroup": rbacGroup, "kind": "ClusterRole", "name": ObjectName},
			"subjects": []any{fields{"kind": "ServiceAccount", "namespace": Namespace, "name": ObjectName}}}),
		object(secretPath, "v1", "Secret", fields{"data": d.Files}),
		object(deploymentPath, "apps/v1", "Deployment", fields{"spec": fields{
			"replicas": 1,
			"strategy": fields{"type": "Recreate"}, // a read-only agent cannot hold a lease
			"selector": fields{"matchLabels": fields{nameLabel: ObjectName}},
			"template": fields{
				"metadata": fields{"labels": fields{nameLabel: ObjectName}, "annotations": fields{digestAnnotation: d.Digest()}},
				"spec":     d.podSpec()}}}),
	}
}

// readOnlyRules grants "get" only on named resources. On "*" it would include nodes/proxy and
// pods/exec, through which a GET request runs commands.
func readOnlyRules() []any {
	return []any{
		fields{"verbs": []any{"list"}, "apiGroups": []any{"*"}, "resources": []any{"*"}},
		fields{"verbs": []any{"get"}, "apiGroups": []any{"", "apps", "coordination.k8s.io"},
			"resources": []any{"namespaces", "nodes", "pods", "services", "endpoints", "configmaps", "deployments", "daemonsets", "leases"}},
	}
}

// podSpec meets the Pod Security Standard "restricted". A Secret's files belong to root, so an init
// container makes the private copies that the agent requires of its keys.
func (d Deployment) podSpec() fields {
	container := func(name, volume, mountPath string, args ...string) fields {
		return fields{"name": name, "image": d.Image, "args": args, "terminationMessagePolicy": "FallbackToLogsOnError",
			"securityContext": fields{"readOnlyRootFilesystem": true, "allowPrivilegeEscalation": false, "capabilities": fields{"drop": []any{"ALL"}}},
			"resources":       fields{"requests": fields{"cpu": "50m", "memory": "256Mi"}, "limits": fields{"memory": "1Gi"}},
			"volumeMounts":    []fields{{"name": "config", "mountPath": cluster.AgentDir}, {"name": volume, "mountPath": mountPath}}}
	}
	agent := container("agent", "state", cluster.DefaultStateDir, "agent", "--config", agentsetup.ConfigFile)
	agent["env"] = []fields{
		{"name": "TMPDIR", "value": cluster.DefaultStateDir},
		{"name": "SSL_CERT_FILE", "value": cluster.AgentDir + "/" + RootsFile},
		{"name": "GOMEMLIMIT", "value": "768MiB"}, // the garbage collector does not know the container's limit
	}
	agent["ports"] = []fields{{"name": "metrics", "containerPort": PodPort, "protocol": "TCP"}}
	agent["readinessProbe"] = fields{"httpGet": fields{"path": "/readyz", "port": PodPort}, "periodSeconds": 5, "timeoutSeconds": 5}
	return fields{
		"serviceAccountName": ObjectName, "automountServiceAccountToken": true, "enableServiceLinks": false,
		"nodeSelector":    fields{"kubernetes.io/os": "linux"},
		"securityContext": fields{"runAsNonRoot": true, "runAsUser": podUser, "runAsGroup": podUser, "fsGroup": podUser, "seccompProfile": fields{"type": "RuntimeDefault"}},
		"initContainers":  []fields{container("keys", "secret", SecretDir, "protect-pod", "--from-secret")},
		"containers":      []fields{agent},
		"volumes": []fields{
			{"name": "secret", "secret": fields{"secretName": ObjectName, "defaultMode": 0o440}},
			{"name": "config", "emptyDir": fields{"medium": "Memory"}},
			{"name": "state", "emptyDir": fields{}}},
	}
}
