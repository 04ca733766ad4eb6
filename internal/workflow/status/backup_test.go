package status

import (
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/verdict"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/bundle"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/retention"
)

func TestStatusOfBackups(t *testing.T) {
	now, prod := time.Now(), catalog.Cluster{Name: "prod", ID: "1", KubeSystemUID: "a"}
	taken := func(minutes time.Duration, proofs []catalog.Proof, targets ...string) catalog.Entry {
		e := catalog.Entry{Manifest: catalog.Manifest{ID: minutes.String(), Cluster: prod, Created: now.Add(-minutes * time.Minute)}, Proofs: proofs}
		for _, name := range targets {
			e.Copies = append(e.Copies, catalog.Copy{Target: name, State: catalog.Complete})
		}
		return e
	}
	type entries = []catalog.Entry
	passed, failed := []catalog.Proof{{Level: 4, Passed: true, When: now}}, []catalog.Proof{{Level: 4, When: now}}
	differed := taken(1, nil, "a")
	differed.Manifest.Comparison = &catalog.Comparison{Differing: []string{"m2"}}
	alone := taken(1, nil, "a")
	alone.Manifest.Comparison = &catalog.Comparison{Voters: 3, Agreed: []string{"m1"}}
	fresh, zero, two, three := entries{taken(5, passed, "a", "b")}, 0, 2, 3
	for name, c := range map[string]struct {
		entries entries
		change  func(*backupInput)
		state   State
		text    string
	}{
		"fresh":               {fresh, nil, okState, "proven, 5m old; 2 copies"},
		"next is being taken": {entries{taken(70, passed, "a", "b")}, nil, okState, "1h10m"},
		"next is uploading":   {entries{taken(1, nil, "a"), taken(61, passed, "a", "b")}, nil, okState, "2 copies"},
		"overdue":             {entries{taken(80, passed, "a", "b")}, nil, Problem, "backup is overdue"},
		"jitter":              {entries{taken(80, passed, "a", "b")}, func(in *backupInput) { in.cfg.Backup = &cluster.Backup{Jitter: cluster.Span(10 * time.Minute)} }, okState, "1h20m"},
		"daily":               {entries{taken(600, passed, "a", "b")}, func(in *backupInput) { in.cfg.Backup = &cluster.Backup{Schedule: "@daily"} }, okState, "10h"},
		"old proof":           {entries{taken(1, nil, "a"), taken(5000, passed, "a", "b")}, nil, Problem, "restore is overdue"},
		"failed proof":        {entries{taken(1, failed, "a"), fresh[0]}, nil, Problem, "failed"},
		"members differed":    {entries{differed, fresh[0]}, nil, Problem, "data of m2 differed"},
		"differed, unproven":  {entries{differed}, nil, Problem, "data of m2 differed"},
		"not compared":        {entries{alone, fresh[0]}, nil, Problem, "not compared with a majority"},
		"unproven":            {entries{taken(1, nil, "a")}, nil, Problem, "none is proven"},
		"empty":               {nil, nil, Problem, "no backup"},
		"copy missing":        {entries{taken(5, passed, "a")}, nil, Problem, "no copy on b"},
		"target down":         {fresh, func(in *backupInput) { in.down = []string{"c"} }, Unknown, "5m old; unknown on c"},
		"other cluster":       {fresh, func(in *backupInput) { in.running.KubeSystemUID = "b" }, Problem, "another cluster"},
		"other name":          {fresh, func(in *backupInput) { in.running.Name = "test" }, Problem, "no backup"},
		"restored":            {fresh, func(in *backupInput) { in.running.ID = "2" }, okState, "5m"},
		"default objectives":  {fresh, func(in *backupInput) { in.cfg.Vault.Objectives = cluster.VaultObjectives{} }, Remark, "3-2-1"},
		"generated settings":  {fresh, func(in *backupInput) { in.cfg.Vault = &cluster.Vault{} }, Remark, "at least 2 copies; salvor.yaml may lack"},
		"own objectives":      {fresh, func(in *backupInput) { in.cfg.Vault.Objectives.Copies = &three }, Problem, "required: 3"},
		"damage":              {fresh, func(in *backupInput) { in.status.Problems = []vault.Problem{{Code: vault.PartMissing}} }, Problem, "5m"},
		"no encryption key":   {fresh, func(in *backupInput) { in.proven.Manifest.Missing = []catalog.Note{{Code: bundle.MissingEncryption}} }, Problem, "5m"},
	} {
		t.Run(name, func(t *testing.T) {
			in := backupInput{running: prod, wanted: []string{"a", "b"}, status: backup.Status{At: now}}
			in.cfg.Vault = &cluster.Vault{Plain: true, Objectives: cluster.VaultObjectives{Copies: &two, Media: &zero, Offsite: &zero, Offline: &zero}}
			if n := len(c.entries); n > 0 {
				in.proven = c.entries[n-1]
			}
			if c.change != nil {
				c.change(&in)
			}
			in.status.Clusters = retention.Evaluate(c.entries, []retention.TargetInfo{{Name: "a"}, {Name: "b"}}, backup.Objectives(in.cfg), now)
			want(t, checkBackup(in).Check, c.state, c.text)
		})
	}
}

// okState is the result of a check that has passed.
var okState = Passed(verdict.Read("test", nil), i18n.Text{}).State
