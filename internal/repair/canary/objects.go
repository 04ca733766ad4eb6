package canary

import (
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

type object = edit.Object

const networking = "networking.k8s.io"

func ref(group, resource, name string) edit.Ref {
	return edit.Ref{Group: group, Resource: resource, Namespace: Namespace, Name: name}
}

// Resources returns the resources in which a canary has objects, owners first.
func Resources() []edit.Ref {
	return []edit.Ref{ref(networking, "ingresses", ""), ref("", "services", ""), ref("apps", "deployments", ""), ref("apps", "replicasets", ""),
		ref("", "pods", ""), ref("discovery.k8s.io", "endpointslices", ""), ref(networking, "networkpolicies", "")}
}

func (w Way) labels() object { return object{Label: w.Name} }

func (w Way) addEdit(at edit.Ref, spec object) edit.Edit {
	return edit.Edit{Op: edit.Add, Object: at, Body: object{"metadata": object{"name": at.Name, "labels": w.labels()}, "spec": spec}}
}

// AddService returns the edit that creates the Service. It comes first, because the pods need the
// Service's address.
func (w Way) AddService() edit.Edit {
	return w.addEdit(ref("", "services", w.Name), object{"selector": w.labels(), "ports": []object{{"port": 80, "targetPort": Port}}})
}

// Find fills in the addresses from the cluster's Services and IngressClasses, and returns the edits
// that let traffic reach the canary. It tests only an ingress controller that runs in the cluster,
// because others would provision a load balancer.
func (w *Way) Find(services, classes []object) []edit.Edit {
	out := []edit.Edit{w.addEdit(ref(networking, "networkpolicies", w.Name), object{"podSelector": object{"matchLabels": w.labels()}, "ingress": []object{{}}, "egress": []object{{}}})}
	for _, s := range services {
		namespace, name, ip := edit.Text(s, "metadata", "namespace"), edit.Text(s, "metadata", "name"), edit.Text(s, "spec", "clusterIP")
		hasHTTPPort := net.ParseIP(ip) != nil && slices.ContainsFunc(edit.List(s, "spec", "ports"), func(p any) bool { return fmt.Sprint(edit.Get(p, "port")) == "80" })
		switch layer, class := kube.LayerOf(namespace, name), classOf(name, classes); {
		case namespace == Namespace && name == w.Name:
			w.Service = net.JoinHostPort(ip, "80")
		case layer == kube.LayerDNS:
			w.DNS = w.Name + "." + Namespace + ".svc"
		case layer == kube.LayerIngress && hasHTTPPort && class != "" && w.Ingress == "":
			w.Ingress, w.IngressNamespace = net.JoinHostPort(ip, "80"), namespace
			route := object{"path": "/", "pathType": "Prefix", "backend": object{"service": object{"name": w.Name, "port": object{"number": 80}}}}
			out = append(out, w.addEdit(ref(networking, "ingresses", w.Name), object{"ingressClassName": class, "rules": []object{{"host": w.host(), "http": object{"paths": []object{route}}}}}))
		}
	}
	return out
}

// classOf returns the IngressClass of a Service's controller, or "" unless exactly one matches.
func classOf(service string, classes []object) string {
	var found []string
	for _, c := range classes {
		for _, product := range []string{"nginx", "traefik", "haproxy", "contour"} {
			if strings.Contains(service, product) && !strings.Contains(service, "backend") && strings.Contains(edit.Text(c, "spec", "controller"), product) {
				found = append(found, edit.Text(c, "metadata", "name"))
			}
		}
	}
	if len(found) != 1 {
		return ""
	}
	return found[0]
}

// AddPod returns the edit that creates the pod for one node. program is the path of the Salvor
// binary on that node.
func (w Way) AddPod(node, program, image string) edit.Edit {
	way, _ := json.Marshal(w) // cannot fail: all fields are strings
	on := object{"nodeSelectorTerms": []object{{"matchFields": []object{{"key": "metadata.name", "operator": "In", "values": []string{node}}}}}}
	return w.addEdit(ref("", "pods", w.Name), object{
		"affinity":    object{"nodeAffinity": object{"requiredDuringSchedulingIgnoredDuringExecution": on}},
		"tolerations": []object{{"operator": "Exists"}}, "automountServiceAccountToken": false, "terminationGracePeriodSeconds": 1,
		"volumes": []object{{"name": "salvor", "hostPath": object{"path": program, "type": "File"}}},
		"containers": []object{{"name": "canary", "image": image, "imagePullPolicy": "IfNotPresent", "command": []string{"/salvor", "canary-pod", string(way)},
			"volumeMounts": []object{{"name": "salvor", "mountPath": "/salvor", "readOnly": true}},
			"securityContext": object{"runAsUser": 0, "allowPrivilegeEscalation": false, "capabilities": object{"drop": []string{"ALL"}},
				"seLinuxOptions": object{"type": "spc_t"}}}}})
}

// AddDeployment returns the edit that creates the nth Deployment, with one replica of pod.
func (w Way) AddDeployment(n int, pod edit.Edit) edit.Edit {
	labels := object{Label: w.Name, Label + "-number": strconv.Itoa(n)}
	return w.addEdit(ref("apps", "deployments", fmt.Sprint(w.Name, "-", n)), object{"selector": object{"matchLabels": labels},
		"template": object{"metadata": object{"labels": labels}, "spec": pod.Body["spec"]}})
}
