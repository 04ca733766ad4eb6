package plan_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// planFrom returns the plan for a world, with a source that the operator has chosen.
func planFrom(w *stories.World, source string, more ...func(*plan.Choices)) (plan.Plan, error) {
	c := choices()
	c.Source = source
	for _, change := range more {
		change(&c)
	}
	return plan.Build(w.Facts, diagnose.Diagnose(w.Facts), c)
}

// wantError checks that err contains says. If says is empty, it checks that err is nil.
func wantError(t *testing.T, name string, err error, says string) {
	t.Helper()
	if (err == nil) != (says == "") || !strings.Contains(fmt.Sprint(err), says) {
		t.Errorf("%s: got %v, want %q", name, err, says)
	}
}

func TestQueryFailureExplainsTheFix(t *testing.T) {
	for _, c := range []struct {
		why        cluster.Reason
		user, says string
	}{
		{cluster.ReasonLogin, "salvor", "rejects the etcd user salvor"},
		{cluster.ReasonLogin, "", "requires authentication"},
		{"", "salvor", "fix `client`"},
	} {
		w := stories.Serving()
		w.Facts.Config.Client.User, w.Member("m2").Live = c.user, cluster.WithReason(c.why, cluster.Unknown[cluster.LiveMember]("no"))
		_, err := planFrom(w, "")
		wantError(t, c.says, err, c.says)
	}
}

// Among stopped members, the db with the highest consistent index decides whether authentication is
// on.
func TestAuthenticationRequiresCredentials(t *testing.T) {
	const locked = "Salvor has no credentials"
	certificate := func(use, subject string) func(*stories.World) {
		return func(w *stories.World) {
			for _, m := range []string{"m1", "m2", "m3"} {
				w.Member(m).Certificates = []cluster.Known[cluster.Certificate]{cluster.Is(cluster.Certificate{Use: use, Subject: subject, NotAfter: w.Facts.At.Add(9000 * time.Hour)})}
			}
		}
	}
	for name, c := range map[string]struct {
		change func(*stories.World)
		says   string
	}{
		"no user":                    {func(*stories.World) {}, locked},
		"a user":                     {func(w *stories.World) { w.Facts.Config.Client.User = "root" }, ""},
		"root's certificate":         {certificate("client", "O=x,CN=admin"), ""},
		"another user's":             {certificate("client", "CN=administrator"), locked},
		"root's name for the server": {certificate("server", "CN=admin"), locked},
		"disabled in a newer db":     {func(w *stories.World) { w.Member("m3").Disk.Value.DB.Value.ConsistentIndex = 99 }, ""},
		"disabled in a discarded db": {func(w *stories.World) {
			w.Damaged("m3", cluster.DamageWALMissing).Member("m3").Disk.Value.DB.Value.ConsistentIndex = 99
		}, locked},
	} {
		w := stories.Serving().Dead("m1", "m2", "m3")
		db := &w.Member("m2").Disk.Value.DB.Value
		db.ConsistentIndex, db.AuthEnabled, db.RootUsers = 95, true, []string{"admin"}
		c.change(w)
		_, err := planFrom(w, "")
		wantError(t, name, err, c.says)
	}
}

// A configured data dir that contains the real one is not moved aside for a new member.
func TestNestedDataDirIsRefused(t *testing.T) {
	for name, c := range map[string]struct {
		inner    cluster.CopyFacts
		startsOn string
		says     string
	}{
		"a data dir in it":         {cluster.CopyFacts{Path: "/d/m3/default.etcd"}, "", "correct dataDir"},
		"etcd uses the outer one":  {cluster.CopyFacts{Path: "/d/m3/default.etcd"}, "/d/m3", ""},
		"a moved member directory": {cluster.CopyFacts{Path: "/d/m3/member.bak", Bare: true}, "", ""},
	} {
		w := stories.Serving().Gone("m3")
		w.Member("m3").Disk.Value.State, w.Member("m3").Start.Value.DataDir, w.Facts.Hosts[2].Copies = cluster.DirForeign, c.startsOn, []cluster.CopyFacts{c.inner}
		_, err := planFrom(w, "")
		wantError(t, name, err, c.says)
	}
}

// The operator chooses between two histories. If the chosen one continues, its revision is not raised.
func TestOperatorChoosesBetweenHistories(t *testing.T) {
	const two = "two histories"
	for name, c := range map[string]struct {
		w            *stories.World
		source, says string
		own          bool
	}{
		"all serve":                 {stories.Serving(), "quorum", "nothing to replace", false},
		"a quorum serves":           {stories.Serving().Gone("m3"), "quorum", "", true},
		"nothing was named":         {stories.Serving().Gone("m3"), "", two, false},
		"a backup despite a quorum": {stories.Serving().Gone("m3"), "snapshot:hm1:/b/s.db", "", false},
		"the disks":                 {stories.Serving().Dead("m1", "m2", "m3"), "disks", "", true},
		"a backup":                  {stories.Serving().Dead("m1", "m2", "m3"), "snapshot:hm1:/b/s.db", "", false},
	} {
		p, err := planFrom(c.w.Snapshot(5_000_000), c.source)
		wantError(t, name, err, c.says)
		if err == nil && (p.KeepsRevision() != c.own || c.own == (p.Expect.MinRevision >= 5_000_000)) {
			t.Errorf("%s: got MinRevision %d, want the revision kept: %t", name, p.Expect.MinRevision, c.own)
		}
	}
}

func TestUnrecommendedSurvivorCanBeChosen(t *testing.T) {
	w := stories.Serving().Gone("m2", "m3").Dead("m1")
	w.Facts.Hosts[0].Snapshots = []cluster.SnapshotFacts{{Path: "/b/s.db.gz", Packed: "gzip", Modified: w.Facts.At.Add(time.Minute)}}
	_, err := planFrom(w, "")
	wantError(t, "without a source", err, "--source survivor:m1")
	_, err = planFrom(w, "survivor:m1")
	wantError(t, "named", err, "")
}

func TestHarmfulStartupIsRefused(t *testing.T) {
	for says, start := range map[string]cluster.NextStart{
		"command of m2 in salvor.yaml": {Forced: []string{cluster.OwnCommand}},
		"its --wal-dir /wal":           {WALUnmounted: "/wal"},
	} {
		w := stories.Serving().Dead("m1", "m2", "m3")
		w.Member("m2").Start = cluster.Is(start)
		_, err := planFrom(w, "")
		wantError(t, says, err, says)
	}
}
