// Package changes turns etcd's writes into the changes that people and their tools made to Kubernetes
// objects, and works out what undoes them. It changes nothing itself.
package changes

import (
	"bytes"
	"maps"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/etcd/datadir/walstream"
	"github.com/salvor-project/salvor/internal/kube"
)

// Write is a write that took effect, with the value that it replaced. The values may be encrypted.
type Write struct {
	Key string `json:"key"`
	// Before is empty for a creation, and if it is unknown. After is empty for a deletion.
	Before []byte `json:"before,omitempty"`
	After  []byte `json:"after,omitempty"`
	// Replaces is the mod revision of Before. It is 0 for a creation, and -1 if it is unknown.
	Replaces int64 `json:"replaces"`
	// At is its approximate time.
	At time.Time `json:"at"`
	// Unshipped is true if it follows the entries that the reader has from the shipped log.
	Unshipped bool `json:"unshipped,omitempty"`
}

// Prior is what a source knows of a key before the first write to it in a log.
type Prior struct {
	// Value is empty if it is unknown, or if the key did not exist.
	Value []byte
	// Rejects is true if the write's condition cannot have held.
	Rejects bool
}

// Scope selects keys before their values are decoded. The zero value selects all.
type Scope struct {
	// Namespace also selects the cluster-scoped objects, which may belong to a Helm release in it.
	Namespace string `json:"namespace,omitempty"`
	// Names also selects the autoscalers, which tell who has scaled an object.
	Names []string `json:"names,omitempty"`
}

// Has reports whether a key is in the scope, and is of an object that users may change.
func (s Scope) Has(key string) bool {
	place, isObject := kube.Split(key)
	isInNamespace := s.Namespace == "" || place.Namespace == "" || place.Namespace == s.Namespace
	isNamed := len(s.Names) == 0 || slices.Contains(s.Names, place.Name) || place.Resource == autoscalers
	return isObject && isInNamespace && isNamed && !kube.IsRoutine(key)
}

// Tracker follows a raft log, which has requests instead of results. It keeps the last value of each object
// that users may change.
type Tracker struct {
	// Ranges counts the deletions of key ranges, which bypass the API server.
	Ranges int

	scope  Scope
	prior  func(walstream.Write) (Prior, error)
	guards walstream.Guards
	keys   map[string]tracked
}

type tracked struct {
	value   []byte
	derived bool
}

// NewTracker returns a Tracker that calls prior for the first write to each key in a scope.
func NewTracker(scope Scope, prior func(walstream.Write) (Prior, error)) *Tracker {
	return &Tracker{scope: scope, prior: prior, keys: map[string]tracked{}}
}

// Add takes the log's next request. It returns false if the request failed, or cannot be a user's change.
func (t *Tracker) Add(w walstream.Write, at time.Time) (Write, bool, error) {
	if len(w.End) > 0 {
		t.deleteRange(w)
		return Write{}, false, nil
	}
	key := string(w.Key)
	if !t.scope.Has(key) {
		return Write{}, false, nil
	}
	last, next := t.keys[key], tracked{}
	next.derived = isDerived(key, w.Value) || last.derived && w.Delete
	if !next.derived && !t.guards.Knows(key) {
		p, err := t.prior(w)
		if err != nil || p.Rejects {
			return Write{}, false, err
		}
		last.value = p.Value
	}
	if !t.guards.Admit(w) {
		return Write{}, false, nil
	}
	if !next.derived {
		next.value = bytes.Clone(w.Value)
	}
	t.keys[key] = next
	return Write{Key: key, Before: last.value, After: next.value, Replaces: w.Guard, At: at}, !next.derived, nil
}

// needsPrior reports whether Add would call prior for a request.
func (t *Tracker) needsPrior(w walstream.Write) bool {
	key := string(w.Key)
	return len(w.End) == 0 && t.scope.Has(key) && !t.guards.Knows(key) && !isDerived(key, w.Value)
}

func (t *Tracker) deleteRange(w walstream.Write) {
	if bytes.HasPrefix(w.Key, []byte(kube.Root)) || w.Covers(kube.Root) {
		t.Ranges++
		t.guards.Admit(w)
		maps.DeleteFunc(t.keys, func(key string, _ tracked) bool { return w.Covers(key) })
	}
}

func isTracked(key string) bool { return Scope{}.Has(key) }

// isDerived recognizes the objects that controllers write most often, without decoding them in full.
func isDerived(key string, value []byte) bool {
	switch place, _ := kube.Split(key); place.Resource {
	case "pods", "replicasets", "controllerrevisions", "endpointslices":
		o, err := kube.DecodeBrief(key, value, false)
		return err == nil && len(o.Owners) > 0
	}
	return false
}
