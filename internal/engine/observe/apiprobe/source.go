package apiprobe

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/typed"
)

// Summary is what the checks need to know about the recovered data.
type Summary struct {
	// UID is that of kube-system.
	UID string `json:"uid"`
	// Names has the rarely changing objects, by resource.
	Names map[string][]string `json:"names"`
	// Ready is the set of ready pods. It is nil if any pod cannot be decoded.
	Ready map[string]bool `json:"ready"`
}

// NewSummary returns the Summary of no data.
func NewSummary() *Summary { return &Summary{Names: map[string][]string{}, Ready: map[string]bool{}} }

// Add takes one live key, in any order.
func (s *Summary) Add(key, value []byte) {
	rest, ok := strings.CutPrefix(string(key), kube.Root)
	if !ok {
		return
	}
	if rest == "namespaces/kube-system" {
		o, _ := kube.Decode(string(key), value) // readSource reports a missing UID
		s.UID = o.UID
	}
	if strings.HasPrefix(rest, "pods/") && s.Ready != nil {
		if p, _, err := typed.StoredPod(value); err != nil {
			s.Ready = nil
		} else if p.Ready {
			s.Ready[p.ID()] = true
		}
	}
	for _, r := range kube.StableResources() {
		if name, ok := strings.CutPrefix(rest, r.Stored+"/"); ok {
			s.Names[r.Stored] = append(s.Names[r.Stored], name)
			break
		}
	}
}

// readSource returns the fields of the source's Summary.
func readSource(ctx context.Context, r Request) (uid string, names map[string][]string, ready map[string]bool, err error) {
	s := NewSummary()
	switch {
	case r.Source == "":
		err = i18n.Errorf("there is no source to compare with")
	case r.Summarized:
		built, readErr := datadir.ReadBuilt(r.Source)
		err = cmp.Or(readErr, json.Unmarshal(built.Summary, s))
	default:
		err = datadir.EachLive(ctx, r.Source, func(key, value []byte) error { s.Add(key, value); return nil })
	}
	if err == nil && s.UID == "" {
		err = i18n.Errorf("the namespace kube-system is missing from the source, or is encrypted")
	}
	if err != nil {
		return "", nil, nil, err
	}
	for _, ofResource := range s.Names {
		slices.Sort(ofResource)
	}
	return s.UID, s.Names, s.Ready, nil
}
