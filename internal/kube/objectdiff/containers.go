package objectdiff

import (
	"context"
	"encoding/json"
	"maps"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/typed"
)

// PodPrefix is the prefix of all Pod keys.
const PodPrefix = kube.Root + "pods/"

// CompareRunning compares the Pods in a source with those that the container runtimes on nodes,
// keyed by node name, are running. The runtimes provide evidence even if no etcd disk survived.
// Pods are matched by UID. Pods on other nodes, terminated Pods and static Pods are ignored.
func CompareRunning(ctx context.Context, pods Stream, nodes map[string][]cluster.RunningPod, visit func(Change) error) (Summary, error) {
	running, uids := map[string]Entry{}, map[string]string{}
	for _, node := range slices.Sorted(maps.Keys(nodes)) {
		for _, p := range nodes[node] {
			key := PodPrefix + p.Namespace + "/" + p.Name
			value, err := encodeRunningPod(p)
			if err != nil {
				return Summary{}, err
			}
			running[key], uids[key] = Entry{Key: []byte(key), Value: value}, p.UID
		}
	}
	stored := map[string]Entry{}
	err := pods(ctx, func(o Entry) error {
		key := string(o.Key)
		uid, node, err := podPlacement(o)
		if err != nil {
			return i18n.Errorf("read %s: %w", key, err)
		}
		if _, asked := nodes[node]; !asked && uids[key] == "" {
			return nil
		}
		o.Key, o.Value = []byte(key), slices.Clone(o.Value)
		stored[key] = o
		if uids[key] == uid { // the same Pod, so it must compare as equal
			running[key] = o
		}
		return nil
	})
	if err != nil {
		return Summary{}, err
	}
	return Compare(ctx, sortedStream(stored), sortedStream(running), visit)
}

// podPlacement returns a stored Pod's UID and its node. The node is empty for terminated and static
// Pods.
func podPlacement(o Entry) (uid, node string, err error) {
	if o.Unreadable != nil {
		return "", "", o.Unreadable
	}
	meta, err := kube.Decode(string(o.Key), o.Value)
	if err != nil {
		return "", "", err
	}
	node, runs, err := typed.PodNode(o.Value)
	if !runs || meta.Annotations["kubernetes.io/config.mirror"] != "" {
		node = ""
	}
	return meta.UID, node, err
}

// encodeRunningPod encodes a Pod reported by a container runtime as an API server would store it.
func encodeRunningPod(p cluster.RunningPod) ([]byte, error) {
	type fields = map[string]any
	var containers []fields
	for _, image := range p.Images {
		containers = append(containers, fields{"image": image})
	}
	return json.Marshal(fields{"apiVersion": "v1", "kind": "Pod", "spec": fields{"containers": containers},
		"metadata": fields{"namespace": p.Namespace, "name": p.Name, "uid": p.UID, "creationTimestamp": p.Created}})
}

func sortedStream(all map[string]Entry) Stream {
	return func(_ context.Context, visit func(Entry) error) error {
		for _, key := range slices.Sorted(maps.Keys(all)) {
			if err := visit(all[key]); err != nil {
				return err
			}
		}
		return nil
	}
}
