package cli

// This file judges an undo by what the API server has before and after it. It imports nothing from Salvor.

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// seenObject has an object's values by their paths, such as "spec.containers[web].image".
type seenObject map[string]string

// seenCluster has objects by their names, such as "Secret shop/db".
type seenCluster map[string]seenObject

func (o seenObject) add(path string, value any) {
	switch value := value.(type) {
	case map[string]any:
		for name, part := range value {
			o.add(strings.TrimPrefix(path+"."+name, "."), part)
		}
	case []any:
		for i, item := range value {
			named, _ := item.(map[string]any)
			o.add(fmt.Sprintf("%s[%v]", path, cmp.Or[any](named["name"], i)), item)
		}
	default:
		o[path] = fmt.Sprint(value)
	}
}

func seenName(kind, namespace, name string) string {
	return kind + " " + strings.TrimPrefix(namespace+"/"+name, "/")
}

// neighbor returns the name of another object in the same namespace.
func (o seenObject) neighbor(kind, name string) string {
	return seenName(kind, o["metadata.namespace"], name)
}

func (o seenObject) claim() string {
	return seenName("PersistentVolumeClaim", o["spec.claimRef.namespace"], o["spec.claimRef.name"])
}

func (o seenObject) target() string {
	return o.neighbor(o["spec.scaleTargetRef.kind"], o["spec.scaleTargetRef.name"])
}

func seeCluster(get func(path string, into any)) seenCluster {
	all := seenCluster{}
	for _, path := range []string{"/api/v1/configmaps", "/api/v1/secrets", "/api/v1/pods", "/api/v1/persistentvolumeclaims", "/api/v1/persistentvolumes",
		"/apis/apps/v1/deployments", "/apis/apps/v1/statefulsets", "/apis/autoscaling/v1/horizontalpodautoscalers"} {
		var list struct {
			Kind  string
			Items []map[string]any
		}
		get(path, &list)
		for _, item := range list.Items {
			o := seenObject{"kind": strings.TrimSuffix(list.Kind, "List")}
			delete(item["metadata"].(map[string]any), "managedFields")
			if o.add("", item); o["metadata.namespace"] != "kube-system" {
				all[o.neighbor(o["kind"], o["metadata.name"])] = o
			}
		}
	}
	return all
}

// unsettled names an object on which a controller still has work to do, or returns "".
func (c seenCluster) unsettled() string {
	for _, name := range slices.Sorted(maps.Keys(c)) {
		if o := c[name]; o["metadata.deletionTimestamp"] != "" || !c.isSettled(o) {
			return fmt.Sprint(name, o)
		}
	}
	return ""
}

func (c seenCluster) isSettled(o seenObject) bool {
	count := func(path string) string { return cmp.Or(o[path], "0") }
	switch o["kind"] {
	case "Deployment", "StatefulSet":
		return o["status.observedGeneration"] == o["metadata.generation"] && count("status.replicas") == count("spec.replicas") &&
			count("status.readyReplicas") == count("spec.replicas") && count("status.updatedReplicas") == count("spec.replicas")
	case "HorizontalPodAutoscaler": // there are no metrics, so only its limits move its target
		replicas := c[o.target()]["spec.replicas"]
		return replicas >= o["spec.minReplicas"] && replicas <= o["spec.maxReplicas"] && o["status.currentReplicas"] == replicas
	case "PersistentVolume":
		if claim := c[o.claim()]; claim["metadata.uid"] == o["spec.claimRef.uid"] && claim != nil {
			return o["status.phase"] == "Bound"
		}
		return o["status.phase"] != "Bound" && o["spec.persistentVolumeReclaimPolicy"] == "Retain"
	case "PersistentVolumeClaim":
		return o["status.phase"] == "Bound" && c.hasOwners(o)
	}
	return c.hasOwners(o)
}

func (c seenCluster) hasOwners(o seenObject) bool {
	for path, kind := range o {
		owner, isKind := strings.CutSuffix(path, ".kind")
		if isKind && strings.HasPrefix(path, "metadata.ownerReferences") && kind != "ReplicaSet" && c[o.neighbor(kind, o[owner+".name"])]["metadata.uid"] != o[owner+".uid"] {
			return false
		}
	}
	return true
}

// shownRow is a row of `salvor cluster changes -o json`.
type shownRow struct {
	ID, Group, GroupName, Action string
	Object                       struct{ Kind, Namespace, Name string }
	Fields                       []struct{ Path string }
}

func (r shownRow) name() string { return seenName(r.Object.Kind, r.Object.Namespace, r.Object.Name) }

// permission is what a person has agreed to.
type permission struct {
	rows []shownRow
	// loss is the text of the loss that was accepted, if any.
	loss string
	// beforeUndo is set for a rollback. It is the cluster before the undo that is taken back.
	beforeUndo seenCluster
}

// takesBack reports whether a rollback has removed a PVC that the undo recreated, and has retained its volume.
func (p permission) takesBack(before, after seenCluster, name string) bool {
	volume := seenName("PersistentVolume", "", before[name]["spec.volumeName"])
	wasRecreated := p.beforeUndo != nil && p.beforeUndo[name] == nil && p.shows(name, "")
	isRetained := after[volume]["spec.persistentVolumeReclaimPolicy"] == "Retain" && after[volume]["metadata.uid"] == before[volume]["metadata.uid"]
	return wasRecreated && isRetained
}

// namesLoss reports whether the accepted loss names a PVC or a volume, or what it belongs to.
func (p permission) namesLoss(before seenCluster, name string) bool {
	o := before[name]
	if regexp.MustCompile(regexp.QuoteMeta(name) + `[ ,]`).MatchString(p.loss) {
		return true
	}
	if o["kind"] == "PersistentVolume" {
		return before[o.claim()]["metadata.uid"] == o["spec.claimRef.uid"] && p.namesLoss(before, o.claim())
	}
	return regexp.MustCompile(`the PVCs ([\w-]+, )*` + o["metadata.name"] + `(, [\w-]+)* of \w+ ` + o["metadata.namespace"] + `/`).MatchString(p.loss)
}

// shows reports whether a row has a field, or the creation or deletion of its object. The path "" asks for the latter.
func (p permission) shows(name, path string) bool {
	return slices.ContainsFunc(p.rows, func(r shownRow) bool {
		hasField := slices.ContainsFunc(r.Fields, func(f struct{ Path string }) bool { return strings.HasPrefix(path, f.Path) })
		return r.name() == name && (r.Action != "changed" || hasField)
	})
}

func (p permission) hasRow(name string) bool {
	return slices.ContainsFunc(p.rows, func(r shownRow) bool { return r.name() == name })
}

// follows reports whether a field changes because of another object's row: a workload restarts for its Secret, an
// autoscaler applies its limits, and a volume is reserved for its PVC.
func (p permission) follows(c seenCluster, name, path string) bool {
	switch o := c[name]; {
	case path == "spec.template.metadata.annotations.kubectl.kubernetes.io/restartedAt":
		return p.hasRow(o.neighbor("Secret", o["spec.template.spec.containers[main].envFrom[0].secretRef.name"]))
	case path == "spec.replicas":
		return p.hasRow(o.neighbor("HorizontalPodAutoscaler", o["metadata.name"]))
	case o["kind"] == "PersistentVolume":
		return strings.HasPrefix(path, "spec.claimRef") && p.hasRow(o.claim())
	}
	return false
}

// setByPeople matches the fields that no controller derives.
var setByPeople = regexp.MustCompile(`^(spec|data|metadata\.labels|metadata\.annotations\.(note|meta\.helm\.sh))`)

// judge returns what has changed without permission.
func (p permission) judge(before, after seenCluster) (faults []string) {
	for name, o := range before {
		isGone := after[name]["metadata.uid"] != o["metadata.uid"]
		switch holdsData := strings.HasPrefix(o["kind"], "PersistentVolume"); {
		case o["kind"] == "Pod":
		case isGone && holdsData && !p.namesLoss(before, name) && !p.takesBack(before, after, name):
			faults = append(faults, name+" is gone, which is no accepted loss")
		case isGone && !holdsData && !p.shows(name, ""):
			faults = append(faults, name+" was deleted outside the shown rows")
		case !isGone:
			faults = append(faults, p.judgeFields(before, after, name)...)
		}
	}
	for name, o := range after {
		isDerived := o["kind"] == "Pod" || o["kind"] == "PersistentVolume" || strings.HasPrefix(o["metadata.name"], "data-")
		if before[name] == nil && !isDerived && !p.shows(name, "") {
			faults = append(faults, name+" was created outside the shown rows")
		}
	}
	return faults
}

func (p permission) judgeFields(before, after seenCluster, name string) (faults []string) {
	from, to := before[name], after[name]
	both := maps.Clone(from)
	maps.Copy(both, to)
	for path := range both {
		if from[path] != to[path] && setByPeople.MatchString(path) && !p.shows(name, path) && !p.follows(before, name, path) {
			faults = append(faults, fmt.Sprintf("%s has changed outside the shown rows: %s: %q → %q", name, path, from[path], to[path]))
		}
	}
	return faults
}

// volumesGone counts the PVCs and volumes that have disappeared.
func volumesGone(before, after seenCluster) (n int) {
	for name, o := range before {
		if strings.HasPrefix(o["kind"], "PersistentVolume") && after[name]["metadata.uid"] != o["metadata.uid"] {
			n++
		}
	}
	return n
}
