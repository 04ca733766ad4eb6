package backup

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/retention"
)

func TestStatusOfAReplacedCluster(t *testing.T) {
	now := time.Now()
	of := func(uid string) catalog.Manifest {
		return catalog.Manifest{Cluster: catalog.Cluster{Name: "prod", ID: "abc", KubeSystemUID: uid}}
	}
	marked := func(m catalog.Manifest) catalog.Manifest {
		m.Missing = []catalog.Note{{Code: catalog.OtherCluster}}
		return m
	}
	unchecked := func(m catalog.Manifest) catalog.Manifest { m.Unchecked = true; return m }
	for name, c := range map[string]struct {
		backups  []catalog.Manifest // newest first
		judged   string
		replaced bool
	}{
		"one cluster":               {[]catalog.Manifest{of("a"), of("a")}, "a", false},
		"replaced":                  {[]catalog.Manifest{marked(of("b")), of("a")}, "b a", true},
		"replaced, a target down":   {[]catalog.Manifest{unchecked(of("b")), of("a")}, "b a", true},
		"the same, a target down":   {[]catalog.Manifest{unchecked(of("a")), of("a")}, "a", false},
		"only the replacement left": {[]catalog.Manifest{marked(of("b"))}, "b", true},
		"restored":                  {[]catalog.Manifest{of("a"), marked(of("b")), of("a")}, "a", false},
		"rebuilt on purpose":        {[]catalog.Manifest{of("b"), marked(of("b")), of("a")}, "b", false},
		"etcd without Kubernetes":   {[]catalog.Manifest{marked(of(""))}, "", false},
	} {
		t.Run(name, func(t *testing.T) {
			var entries []catalog.Entry
			for i, m := range c.backups {
				m.ID, m.Created = fmt.Sprint("backup-", i), now.Add(-time.Duration(i)*time.Minute)
				entries = append(entries, catalog.Entry{Manifest: m, Copies: []catalog.Copy{{Target: "disk", State: catalog.Complete}}})
			}
			s := Status{Clusters: judgeIdentities(retention.Evaluate(entries, nil, retention.Objectives{}, now), entries, now)}
			var judged []string
			for _, one := range s.Clusters {
				judged = append(judged, one.Cluster.KubeSystemUID)
			}
			replaced := slices.ContainsFunc(s.Clusters[0].Lacks, func(n catalog.Note) bool { return n.Code == catalog.OtherCluster })
			if got := strings.Join(judged, " "); got != c.judged || replaced != c.replaced {
				t.Errorf("got clusters %q, replaced: %v; want %q, %v", got, replaced, c.judged, c.replaced)
			}
		})
	}
}
