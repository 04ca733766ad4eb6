package objectdiff

import (
	"context"
	"encoding/json"
	"maps"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
)

// Pods is the prefix of the keys of pods.
const Pods = kube.Root + "pods/"

// CompareRunning holds the pods of a source against those that container runtimes run, by
// the names of their nodes: they are witnesses even where no disk is left. A pod is the
// same if its uid is. Nothing is said of pods of other nodes, of those that had ended, and
// of static ones.
func CompareRunning(ctx context.Context, pods Stream, nodes map[string][]cluster.RunningPod, visit func(Change) error) (Summary, error) {
	running, uids := map[string]Object{}, map[string]string{}
	for _, node := range slices.Sorted(maps.Keys(nodes)) {
		for _, p := range nodes[node] {
			key := Pods + p.Namespace + "/" + p.Name
			value, err := asStored(p)
			if err != nil {
				return Summary{}, err
			}
			running[key], uids[key] = Object{Key: []byte(key), Value: value}, p.UID
		}
	}
	stored := map[string]Object{}
	err := pods(ctx, func(o Object) error {
		key := string(o.Key)
		uid, node, err := placed(o)
		if err != nil {
			return i18n.Errorf("read %s: %w", key, err)
		}
		if _, asked := nodes[node]; !asked && uids[key] == "" {
			return nil
		}
		o.Key, o.Value = []byte(key), slices.Clone(o.Value)
		if stored[key] = o; uids[key] == uid {
			running[key] = o
		}
		return nil
	})
	if err != nil {
		return Summary{}, err
	}
	return Compare(ctx, sorted(stored), sorted(running), visit)
}

// placed gives a stored pod's uid, and the node that is to run it for the API, if any is.
func placed(o Object) (uid, node string, err error) {
	if o.Unreadable != nil {
		return "", "", o.Unreadable
	}
	said, err := kube.Decode(string(o.Key), o.Value)
	if err != nil {
		return "", "", err
	}
	node, runs, err := kube.PodNode(o.Value)
	if !runs || said.Annotations["kubernetes.io/config.mirror"] != "" {
		node = ""
	}
	return said.UID, node, err
}

// asStored writes what a runtime knows of a pod as an API server would.
func asStored(p cluster.RunningPod) ([]byte, error) {
	type fields = map[string]any
	var containers []fields
	for _, image := range p.Images {
		containers = append(containers, fields{"image": image})
	}
	return json.Marshal(fields{"apiVersion": "v1", "kind": "Pod", "spec": fields{"containers": containers},
		"metadata": fields{"namespace": p.Namespace, "name": p.Name, "uid": p.UID, "creationTimestamp": p.Created}})
}

func sorted(all map[string]Object) Stream {
	return func(_ context.Context, visit func(Object) error) error {
		for _, key := range slices.Sorted(maps.Keys(all)) {
			if err := visit(all[key]); err != nil {
				return err
			}
		}
		return nil
	}
}
