// Package hazard scans a candidate's Kubernetes objects before a restore, and reports those that
// would cause trouble afterwards. It processes one stored key at a time, changes nothing and
// retains no values.
package hazard

import (
	"fmt"
	"maps"
	"slices"
	"sort"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/bootstrap"
	"github.com/salvor-project/salvor/internal/kube/typed"
)

// Inputs is the state of the host that the data is compared with.
type Inputs struct {
	// Encryption is the API server's encryption configuration. If it is unknown, so is whether a key is
	// configured.
	Encryption cluster.Known[kube.Encryption]
	// ServerTokens may open bootstrap data, whose keys then replace those of the host.
	ServerTokens []string
	// TokenKey is the public key for service account tokens, in PEM.
	TokenKey cluster.Known[[]byte]
	// Minor is the API server's minor version, or 0 if it is unknown.
	Minor int
	// Inventory lists the nodes in Salvor's configuration.
	Inventory []string
	// Now is the host's time, or zero if it is unknown.
	Now time.Time
	// Stores lists the other etcd clusters in which the API server stores objects
	// (--etcd-servers-overrides).
	Stores []string
}

// Scan collects the hazards in one candidate's objects. Use New to create one.
type Scan struct {
	in  Inputs
	out cluster.Hazards

	uids            map[string]bool // UIDs of all readable objects
	owned           []owned         // objects that have owners
	claims          map[string]bool // NAMESPACE/NAME of all PVCs
	volumes         []volume        // volumes with the reclaim policy Delete
	volumeNames     map[string]bool // names of all persistent volumes
	services        map[string]bool // NAMESPACE/NAME of all Services
	readyServices   map[string]bool // whether each Service has a ready endpoint
	hooks           []hook
	namespaces      map[string]map[string]string // name → labels
	pods            []pod
	encrypted       map[string]*cluster.EncryptedWith // by PROVIDER/KEY
	removedVersions map[string]bool
	foundEssentials map[string]bool     // the essential keys that were found
	namesByResource map[string][]string // resource → names of the objects that are not being deleted
	examples        map[string][]byte   // the first value that is encrypted with each key, by etcd key
	tokensChecked   int
	bootstrap       bootstrap.Entries
	pending
}

type owned struct {
	name   string
	owners []string
}

type volume struct {
	name string
	typed.Volume
}

// New starts a scan.
func New(in Inputs) *Scan {
	s := &Scan{in: in, uids: map[string]bool{}, claims: map[string]bool{}, volumeNames: map[string]bool{}, services: map[string]bool{}, readyServices: map[string]bool{},
		namespaces: map[string]map[string]string{}, encrypted: map[string]*cluster.EncryptedWith{}, removedVersions: map[string]bool{}, foundEssentials: map[string]bool{}, namesByResource: map[string][]string{}, pending: newPending(in)}
	s.bootstrap, s.examples = bootstrap.Entries{}, map[string][]byte{}
	s.out.Authority = cluster.Unknown[string]("the data has no ConfigMap kube-system/kube-root-ca.crt")
	s.out.TokensSigned = cluster.Unknown[bool]("no stored token was found")
	return s
}

// Add scans one live key and its value. Keys may come in any order, and value is not retained.
func (s *Scan) Add(key string, value []byte) {
	place, ok := kube.Split(key)
	if !ok {
		s.bootstrap.Add(key, value)
		return
	}
	o, err := kube.DecodeBrief(key, value, place.Resource == "pods" || place.Resource == "namespaces")
	if err != nil {
		s.out.Unreadable.Add(key)
		return
	}
	s.out.Objects++
	if slices.Contains(essentialKeys(), key) {
		s.foundEssentials[key] = true
	}
	if isCompared(place.Resource) && !o.Deleting {
		s.namesByResource[place.Resource] = append(s.namesByResource[place.Resource], place.Name)
	}
	if o.Encoding == kube.Encrypted {
		s.countEncrypted(key, value, o)
		return
	}
	if o.UID != "" {
		s.uids[o.UID] = true
	}
	if o.Deleting {
		s.out.Deleting.Add(key)
	}
	if len(o.Owners) > 0 {
		s.owned = append(s.owned, owned{key, o.Owners})
	}
	if removedIn := kube.RemovedInMinor(o.Group, o.Version); removedIn > 0 && s.in.Minor >= removedIn {
		s.removedVersions[fmt.Sprintf("%s/%s %s (removed in 1.%d)", o.Group, o.Version, o.Kind, removedIn)] = true
	}
	if err := s.scanKind(key, place, value, o); err != nil {
		s.out.Unreadable.Add(key)
	}
}

// The resources whose object names are later compared with those in the running cluster.
const (
	namespaces = "namespaces"
	crds       = "apiextensions.k8s.io/customresourcedefinitions"
)

func isCompared(resource string) bool { return resource == namespaces || resource == crds }

// listNames returns the sorted object names of one resource. It is unknown if there are too many.
func (s *Scan) listNames(resource string) cluster.Known[[]string] {
	all := s.namesByResource[resource]
	if len(all) > cluster.MaxListed {
		return cluster.Unknown[[]string]("the data has %d such {object|objects}, more than the %d that can be listed", len(all), cluster.MaxListed)
	}
	sort.Strings(all)
	return cluster.Is(append([]string{}, all...))
}

// essentialKeys returns the keys that every Kubernetes cluster must have.
func essentialKeys() []string {
	return []string{"/registry/namespaces/default", "/registry/namespaces/kube-system", "/registry/services/specs/default/kubernetes",
		"/registry/clusterroles/cluster-admin", "/registry/clusterrolebindings/cluster-admin"}
}

// Done finishes the scan and returns the hazards.
func (s *Scan) Done() cluster.Hazards {
	for _, h := range s.hooks {
		if w, blocks := s.evaluateHook(h); blocks {
			s.out.Webhooks = append(s.out.Webhooks, w)
		}
	}
	s.useBootstrap()
	sort.Strings(s.out.Nodes)
	s.out.Namespaces, s.out.Definitions = s.listNames(namespaces), s.listNames(crds)
	sort.Strings(s.out.MasterLeases)
	s.evaluatePending()
	for _, v := range s.volumes {
		// Kubernetes deletes a volume with reclaim policy Delete once it is released or its PVC is gone.
		claimGone := v.Claim != "" && !s.claims[v.ClaimNamespace+"/"+v.Claim]
		if v.Released || claimGone {
			s.out.Volumes.Add(v.name)
		}
	}
	if len(s.encrypted) == 0 { // otherwise an owner may be among the encrypted objects
		for _, o := range s.owned {
			if !slices.ContainsFunc(o.owners, func(uid string) bool { return s.uids[uid] }) {
				s.out.Dangling.Add(o.name)
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(s.encrypted)) {
		s.out.Encrypted = append(s.out.Encrypted, *s.encrypted[id])
	}
	for _, g := range slices.Sorted(maps.Keys(s.removedVersions)) {
		s.out.RemovedAPIs.Add(g)
	}
	if s.out.Objects > 0 {
		for _, k := range essentialKeys() {
			if !s.foundEssentials[k] {
				s.out.Missing = append(s.out.Missing, k)
			}
		}
	}
	return s.out
}
