// Package apiprobe asks an API server, on its own machine, whether it is the one from before a
// recovery: the same cluster, with the objects of the source, its tokens and its pods.
package apiprobe

import (
	"context"
	"os"
	"path/filepath"
	"sort"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/kube"
)

// Request asks an API server for proofs that it is the one from before.
type Request struct {
	// Source is a snapshot on this host of what was recovered; empty when
	// there is none.
	Source string `json:"source,omitempty"`
	// Before is when the recovery began: a token from before is older.
	Before time.Time `json:"before"`
	// WatchFrom is a revision from before; 0 tries no watch.
	WatchFrom int64 `json:"watchFrom,omitempty"`
	// Living tells that the cluster served after the source was taken: what the
	// source holds may have been removed since.
	Living bool `json:"living,omitempty"`
	// Pods asks for them too: every API server shows the same ones.
	Pods bool `json:"pods,omitempty"`
	// Excused are pods that count as if they had not been ready before.
	Excused []string `json:"excused,omitempty"`
}

// Answer holds the proofs.
type Answer struct {
	// Ready is false with the failing checks in Why.
	Ready cluster.Known[bool] `json:"ready"`
	// UID is kube-system's, SourceUID the one in the source.
	UID       cluster.Known[string] `json:"uid"`
	SourceUID cluster.Known[string] `json:"sourceUID"`
	Compared
	// Token is whom a service account's token from before is taken for.
	Token cluster.Known[string] `json:"token"`
	// TooOld tells whether a watch from before is refused so.
	TooOld cluster.Known[bool] `json:"tooOld"`
	// Pods are judged where that was asked for.
	Pods cluster.Known[Pods] `json:"pods"`
}

// Ask asks this machine's own API server for proofs; it changes nothing.
func Ask(ctx context.Context, n cluster.Node, r Request) (Answer, error) {
	c, err := kube.Open(n.Kubeconfig, n.API)
	if err != nil {
		return Answer{}, err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	var a Answer
	if err := c.Ready(ctx); err != nil {
		a.Ready = cluster.Known[bool]{OK: true, Why: err.Error()}
		return a, nil
	}
	a.Ready = cluster.Is(true)
	a.UID = cluster.From(c.SystemUID(ctx))
	a.Token = cluster.From(oldToken(ctx, c, r.Before))
	if r.WatchFrom > 0 {
		a.TooOld = cluster.From(c.WatchTooOld(ctx, r.WatchFrom))
	}
	if r.Source == "" {
		a.SourceUID, a.Objects = cluster.Unknown[string]("there is no source"), cluster.Unknown[int64]("there is no source")
		if r.Pods {
			a.Pods = cluster.From(lookPods(ctx, c, nil, r.Before))
		}
		return a, nil
	}
	uid, names, ready, err := sourceOf(ctx, r.Source)
	for _, id := range r.Excused {
		delete(ready, id)
	}
	if r.Pods {
		a.Pods = cluster.From(lookPods(ctx, c, ready, r.Before))
	}
	a.SourceUID = cluster.From(uid, err)
	if err != nil {
		a.Objects = cluster.Unknown[int64]("%v", err)
		return a, nil
	}
	a.Compared = compareObjects(ctx, c, names, r)
	return a, nil
}

// sourceOf reads what a snapshot says of kube-system, the names of its steady
// objects by resource, and which pods were ready; nil when one cannot be read.
func sourceOf(ctx context.Context, path string) (uid string, names map[string][]string, ready map[string]bool, err error) {
	names, ready = map[string][]string{}, map[string]bool{}
	steady := kube.Steady()
	err = datadir.Each(ctx, path, 0, func(kv *mvccpb.KeyValue) error {
		rest, ok := strings.CutPrefix(string(kv.Key), kube.Root)
		if !ok {
			return nil
		}
		if rest == "namespaces/kube-system" {
			o, err := kube.Decode(string(kv.Key), kv.Value)
			if err != nil {
				return err
			}
			uid = o.UID
		}
		if strings.HasPrefix(rest, "pods/") && ready != nil {
			p, _, err := kube.StoredPod(kv.Value)
			if err != nil {
				ready = nil
			} else if p.Ready {
				ready[p.ID()] = true
			}
		}
		for _, s := range steady {
			if name, ok := strings.CutPrefix(rest, s.Stored+"/"); ok {
				names[s.Stored] = append(names[s.Stored], name)
				break
			}
		}
		return nil
	})
	if err == nil && uid == "" {
		err = i18n.Errorf("the source holds no namespace kube-system, or it is encrypted")
	}
	if err != nil {
		ready = nil
	}
	return uid, names, ready, err
}

// oldToken shows the API server a token that a kubelet of this machine has
// handed to a pod before. The token stays on the machine.
func oldToken(ctx context.Context, c *kube.Client, before time.Time) (string, error) {
	files, err := filepath.Glob("/var/lib/kubelet/pods/*/volumes/kubernetes.io~projected/*/token")
	if err != nil {
		return "", err
	}
	ages := map[string]time.Time{}
	for _, f := range files {
		if info, err := os.Stat(f); err == nil && info.ModTime().Before(before) {
			ages[f] = info.ModTime()
		}
	}
	var old []string
	for f := range ages {
		old = append(old, f)
	}
	sort.Slice(old, func(i, j int) bool { return ages[old[i]].After(ages[old[j]]) })
	last := i18n.Errorf("no pod on this machine has a token from before")
	for _, f := range old[:min(3, len(old))] {
		b, err := os.ReadFile(f)
		if err != nil {
			continue
		}
		who, err := c.WithToken(strings.TrimSpace(string(b))).Whoami(ctx)
		if err == nil {
			return who, nil
		}
		last = err
	}
	return "", last
}
