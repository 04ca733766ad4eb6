package backup

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/vault/catalog"
)

func candidateAt(id string, second, revision int64) Candidate {
	return Candidate{ID: id, Created: time.Unix(second, 0), Revision: revision, Here: []string{"disk"},
		Cluster: catalog.Cluster{Name: "prod", ID: "e1", KubeSystemUID: "uid"}}
}

func TestABackupThatIsPassedOverIsNamed(t *testing.T) {
	chosen, newer := candidateAt("chosen", 5, 10), candidateAt("b", 6, 15)
	failed, away, abandoned := newer, newer, candidateAt("b", 4, 50)
	failed.Failed, abandoned.Cluster.ID = true, "e0"
	away.Here, away.Away = nil, []string{"tape"}
	for name, c := range map[string]struct {
		other Candidate
		want  string
	}{
		"older":                   {candidateAt("b", 4, 9), ""},
		"of an abandoned history": {abandoned, ""},
		"without a quorum":        {candidateAt("b", 6, 8), "without a quorum"},
		"from the future":         {candidateAt("b", time.Now().Unix()+3600, 9), "dated in the future"},
		"failed":                  {failed, "failed its last test restore"},
		"in a safe":               {away, "unavailable: tape"},
		"misdated":                {candidateAt("b", 4, 12), "a clock was set back"},
	} {
		got := passedOver(chosen, []Candidate{chosen, c.other})
		if got.IsZero() != (c.want == "") || !strings.Contains(got.String(), c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestQueryMatching(t *testing.T) {
	other := candidateAt("other", 3, 1)
	other.Cluster = catalog.Cluster{Name: "dev", KubeSystemUID: "dev"}
	prod, renamed := catalog.Cluster{Name: "prod"}, catalog.Cluster{Name: "renamed", KubeSystemUID: "uid"}
	for _, c := range []struct {
		query Query
		want  string
	}{
		{Query{}, "several clusters"},
		{Query{AnyCluster: true}, "[other latest proven]"},
		{Query{Of: prod}, "[latest proven]"},
		{Query{Of: prod, Latest: true}, "[latest proven]"},
		{Query{Of: renamed}, "[latest proven]"},
		{Query{Of: catalog.Cluster{Name: "typo"}}, "[]"},
		{Query{ID: "other", Of: prod}, "[other]"},
		{Query{ID: "other", Of: renamed}, "refusing to use backup other"},
		{Query{ID: "other", Of: renamed, AnyCluster: true}, "[other]"},
	} {
		found, err := c.query.matching([]Candidate{candidateAt("proven", 1, 1), candidateAt("latest", 2, 2), other})
		var ids []string
		for _, b := range found {
			ids = append(ids, b.ID)
		}
		if got := fmt.Sprint(ids, err); !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %s, want %s", c.query, got, c.want)
		}
	}
}

func TestNewestIsTheNewestIntactBackup(t *testing.T) {
	proven, unproven, stale, failed := candidateAt("proven", 1, 10), candidateAt("unproven", 2, 20), candidateAt("stale", 3, 15), candidateAt("failed", 4, 30)
	proven.Proven, stale.entry.Manifest.WithoutQuorum, failed.Failed = &catalog.Proof{}, true, true
	found, err := Query{}.matching([]Candidate{proven, failed, candidateAt("misdated", time.Now().Unix()+3600, 5), stale, unproven})
	var ids []string
	for _, b := range found {
		ids = append(ids, b.ID)
	}
	if got, want := fmt.Sprint(ids), "[unproven proven misdated stale failed]"; err != nil || got != want {
		t.Errorf("got %s, %v, want %s", got, err, want)
	}
}
