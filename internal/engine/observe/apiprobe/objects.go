package apiprobe

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/client"
)

// Compared is the comparison of the API with the source, for the kinds whose objects rarely change.
type Compared struct {
	// Objects is the number of such objects in the API. Missing lists the kinds with missing objects,
	// and their names.
	Objects cluster.Known[int64] `json:"objects"`
	Missing []string             `json:"missing,omitempty"`
	// More lists the kinds with objects created since the recovery began. Gone lists the kinds with
	// objects deleted since, either from a cluster that kept serving or by Kubernetes because they
	// expired. All other kinds have the same count as in the source.
	More []string `json:"more,omitempty"`
	Gone []string `json:"gone,omitempty"`
	// Unexpected lists the kinds with objects that predate the recovery but are not in the source.
	Unexpected []string `json:"strange,omitempty"`
}

const (
	// namesLimit is the largest number of objects of one kind that are compared by name when the counts
	// differ. Above it, only the counts are compared.
	namesLimit = 5000
	// maxClockSkew is the tolerated difference between the hosts' clocks.
	maxClockSkew = 5 * time.Minute
)

// compareObjects compares the API with the source by the count of each kind, and by name if the
// counts differ. Objects created since the recovery began are allowed, and so are objects deleted
// from a cluster that never stopped serving.
func compareObjects(ctx context.Context, c *client.Client, source map[string][]string, r Request) Compared {
	ctx, cancel := context.WithTimeout(ctx, requestsTimeout)
	defer cancel()
	var sum int64
	var out Compared
	for _, s := range kube.StableResources() {
		want := source[s.Stored]
		if len(want) == 0 {
			continue
		}
		got, ok, err := c.Count(ctx, s.Path)
		if err != nil {
			return Compared{Objects: cluster.Unknown[int64]("%v", err)}
		}
		if !ok {
			continue // this version does not serve it
		}
		sum += got
		if got == int64(len(want)) {
			continue
		}
		if max(got, int64(len(want))) > namesLimit {
			out.compareCounts(s.Stored, got, int64(len(want)), r.KeptServing)
			continue
		}
		inAPI, err := c.Names(ctx, s.Path)
		if err != nil {
			return Compared{Objects: cluster.Unknown[int64]("%v", err)}
		}
		out.compareNames(s.Stored, want, inAPI, r)
	}
	out.Objects = cluster.Is(sum)
	return out
}

// compareCounts compares a kind that has too many objects to compare by name.
func (o *Compared) compareCounts(kind string, got, want int64, keptServing bool) {
	line := fmt.Sprintf("%s: %d of %d", kind, got, want)
	switch {
	case got > want:
		o.More = append(o.More, fmt.Sprintf("%s: %d more", kind, got-want))
	case keptServing:
		o.Gone = append(o.Gone, line)
	default:
		o.Missing = append(o.Missing, line)
	}
}

// compareNames compares a kind by the names of its objects.
func (o *Compared) compareNames(kind string, want []string, inAPI []client.Name, r Request) {
	has := map[string]bool{}
	for _, n := range inAPI {
		has[n.Name] = true
	}
	var missing, created, unexpected []string
	expected := map[string]bool{}
	for _, name := range want {
		expected[name] = true
		if !has[name] {
			missing = append(missing, name)
		}
	}
	for _, n := range inAPI {
		switch {
		case expected[n.Name]:
		case n.Created.Before(r.Before.Add(-maxClockSkew)):
			unexpected = append(unexpected, n.Name)
		default:
			created = append(created, n.Name)
		}
	}
	add := func(list *[]string, names []string) {
		if len(names) > 0 {
			*list = append(*list, kind+": "+shortList(names))
		}
	}
	if r.KeptServing {
		add(&o.Gone, missing)
	} else {
		expires := func(name string) bool { return kind == "secrets" && isTransientSecret(name) }
		add(&o.Gone, slices.DeleteFunc(slices.Clone(missing), func(name string) bool { return !expires(name) }))
		add(&o.Missing, slices.DeleteFunc(missing, expires))
	}
	add(&o.More, created)
	add(&o.Unexpected, unexpected)
}

// isTransientSecret reports whether a secret may be deleted as soon as the cluster runs. In an old backup,
// bootstrap tokens have always expired (pkg/controller/bootstrap, tokencleaner). A node password goes
// with its Node, or is reset by the plan.
func isTransientSecret(name string) bool {
	name, ok := strings.CutPrefix(name, "kube-system/")
	return ok && (strings.HasPrefix(name, "bootstrap-token-") || name == "kubeadm-certs" || strings.Contains(name, ".node-password."))
}

// shortList sorts and joins names, truncating a long list.
func shortList(names []string) string {
	const few = 5
	slices.Sort(names)
	if len(names) <= few {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:few], ", "), len(names)-few)
}
