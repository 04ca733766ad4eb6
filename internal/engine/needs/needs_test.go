package needs

import (
	"slices"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

func allLost() *stories.World { return stories.Serving().Gone("m1", "m2", "m3") }
func stopped() *stories.World { return stories.Serving().Dead("m1", "m2", "m3") }

func withPods() *stories.World { return stories.HealthyControlPlane().WithPrograms().WithWorkloads() }

func stateOf(w *stories.World, s State) State {
	w.Facts.Config.Vault = &cluster.Vault{SigningKey: "/key"}
	s.Facts, s.Diagnosis = w.Facts, diagnose.Diagnose(w.Facts)
	s.Plan, _ = plan.Build(s.Facts, s.Diagnosis, plan.Choices{Case: "c", Token: "t", Source: s.Source.String(), Rewind: s.Rewind})
	return s
}

// drain returns what is asked for if no fetch adds a fact.
func drain(s *State) (kinds []Kind) {
	for need, ok := Next(*s); ok; need, ok = Next(*s) {
		s.Tried, kinds = append(s.Tried, need), append(kinds, need.Kind)
	}
	return kinds
}

func TestNext(t *testing.T) {
	recovery := func(source string) State { return State{Goal: ForRecovery, Source: cluster.ParseSource(source)} }
	wentBack := stories.Serving()
	wentBack.Facts.LeftBehind = cluster.Is([]cluster.LeftHistory{{Backup: "b", Revision: 70}})
	wentBack.Facts.Backups = cluster.Is([]cluster.BackupFacts{{ID: "b", Revision: 70, OnlineTargets: []string{"disk"}}})
	backedUp, zipped := allLost(), allLost().Snapshot(70)
	backedUp.Facts.Backups = cluster.Is([]cluster.BackupFacts{{ID: "b", Revision: 70, OnlineTargets: []string{"disk"}}})
	zipped.Facts.Hosts[0].Snapshots[0].Packed = "gzip + tar"
	kubernetes := allLost().Snapshot(70)
	kubernetes.Facts.Config.Kubernetes.Nodes = []cluster.Node{{Host: "hm1", Kubeconfig: "/admin.conf", API: "https://10.0.0.1:6443",
		APIServer: cluster.Component{StaticPod: "/manifests/kube-apiserver.yaml"}}}
	for name, c := range map[string]struct {
		world *stories.World
		state State
		want  []Kind
	}{
		"healthy":                    {stories.Serving(), State{}, nil},
		"healthy, with backups":      {stories.Serving(), State{HasBackups: true}, []Kind{LeftBehind}},
		"went back":                  {wentBack, recovery(""), []Kind{AllBackups, Comparison}},
		"healthy, with a source":     {stories.Serving(), recovery("vault:b"), []Kind{SourceExists}},
		"a restore":                  {stories.Serving(), State{Goal: ForRecovery, Source: cluster.VaultSource("b"), Rewind: true}, []Kind{Copy}},
		"stopped":                    {stopped(), recovery(""), []Kind{NewestBackup}},
		"a diagnosis copies nothing": {backedUp, State{}, []Kind{AllBackups}},
		"a backup is chosen":         {backedUp, recovery(""), []Kind{AllBackups, Copy}},
		"a local file":               {allLost(), recovery("/s.db"), []Kind{AllBackups, Copy}},
		"an unlisted snapshot":       {allLost(), recovery("snapshot:hm1:/s.db"), []Kind{AllBackups, Read, Extract}},
		"a snapshot in S3":           {allLost(), recovery("snapshot:hm1:s3://b/s"), []Kind{AllBackups, Extract}},
		"a zip is chosen":            {zipped, recovery(""), []Kind{AllBackups, Extract, APIServers, RecordedRevision}},
		"Kubernetes":                 {kubernetes, recovery(""), []Kind{AllBackups, APIServers, Workers, RecordedRevision, Quarantine}},
		"DNS crashes":                {withPods().DNSCrashes(), State{}, []Kind{Suspects}},
		"its repair":                 {withPods().DNSCrashes(), recovery(""), []Kind{Suspects}},
		"pods work":                  {withPods(), recovery(""), nil},
		"only a plan":                {kubernetes, State{Goal: ForPlan}, []Kind{RecordedRevision, Quarantine}},
	} {
		s := stateOf(c.world, c.state)
		if got := drain(&s); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestANewObservationNeedsTheBackupsAgainButNoSecondCopy(t *testing.T) {
	s := stateOf(allLost(), State{Goal: ForRecovery, Source: cluster.VaultSource("b")})
	drain(&s)
	s.Observed(s.Facts)
	if got := drain(&s); !slices.Equal(got, []Kind{AllBackups}) {
		t.Errorf("got %v, want only the backups", got)
	}
}

func backupOf(s State, b cluster.BackupFacts) []cluster.BackupFacts {
	b.ID, b.ClusterID, b.Created = "b", s.Diagnosis.ClusterID.Value.String(), s.Facts.At
	return []cluster.BackupFacts{b}
}

func TestAddNewest(t *testing.T) {
	down := []string{"nas"}
	for name, c := range map[string]struct {
		backup         cluster.BackupFacts
		down           []string
		logEvery       cluster.Span
		added, omitted bool
	}{
		"an older backup":                 {backup: cluster.BackupFacts{Revision: 10}},
		"a newer backup":                  {backup: cluster.BackupFacts{Revision: 500}, added: true},
		"a failed backup":                 {backup: cluster.BackupFacts{Revision: 500, Failed: true}},
		"the log":                         {backup: cluster.BackupFacts{LastIndex: 5}, added: true},
		"a superseded log":                {backup: cluster.BackupFacts{LastIndex: 5, Superseded: true}},
		"an outage":                       {down: down, omitted: true},
		"an outage that may hide the log": {down: down, logEvery: 1, added: true},
	} {
		s := stateOf(stopped(), State{})
		s.Facts.Config.Vault.Log.Every = c.logEvery
		omitted := s.AddNewest(cluster.Is(backupOf(s, c.backup)), c.down)
		if added := s.Facts.Backups.OK || len(s.Facts.BackupsDown) > 0; added != c.added || omitted != c.omitted {
			t.Errorf("%s: added %t and omitted %t, want %t and %t", name, added, omitted, c.added, c.omitted)
		}
	}
}
