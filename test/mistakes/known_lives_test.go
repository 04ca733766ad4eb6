package mistakes_test

import (
	"slices"
	"testing"

	"github.com/salvor-project/salvor/test/mistakes"
	"github.com/salvor-project/salvor/test/sample"
)

// TestIntegrationKnownLives replays shrunk lives in which Salvor once broke a rule. It replays all of them only
// with SALVOR_EXHAUSTIVE.
func TestIntegrationKnownLives(t *testing.T) {
	t.Parallel()
	sampled := []string{"stale-resume-loses-writes", "agent-hides-reverted-disk", "unfinished-rollback-hides-loss", "built-copy-outlives-its-source",
		"replacement-leaves-a-snapshot"}
	for name, life := range map[string]mistakes.Life{
		"stale-resume-loses-writes": {
			{Do: "write"},
			{Do: "lose data", Members: []int{0, 1}},
			{Do: "recover", Flag: "printed", Kill: "done build-member", KillAfter: 2},
			{Do: "follow"},
			{Do: "write"},
			{Do: "cut power"},
			{Do: "resume", Which: 1},
		},
		"stale-rollback-loses-writes": {
			{Do: "snapshot"},
			{Do: "restore", Flag: "printed", RebuildOne: true, Kill: "done set-aside", Term: true},
			{Do: "follow"},
			{Do: "write"},
			{Do: "rollback", Which: 1, Flag: "--yes"},
		},
		"second-attempt-misses-own-copy": {
			{Do: "snapshot"},
			{Do: "write"},
			{Do: "lose data", Members: []int{0, 2}},
			{Do: "recover", Flag: "printed", RebuildOne: true, Kill: "done set-aside@m1"},
		},
		"second-attempt-hides-loss": {
			{Do: "snapshot"},
			{Do: "write"},
			{Do: "restore", Flag: "printed", Kill: "done put-in-place"},
		},
		"agent-hides-reverted-disk": {
			{Do: "write"},
			{Do: "ship"},
			{Do: "copy disks"},
			{Do: "write"},
			{Do: "ship"},
			{Do: "revert"},
			{Do: "start"},
			{Do: "write"},
			{Do: "ship"},
		},
		"recovery-hides-loss-of-rollback": {
			{Do: "write"},
			{Do: "lose disk", Members: []int{1, 2}},
			{Do: "recover", Flag: "printed"},
			{Do: "follow"},
			{Do: "write"},
			{Do: "rollback", Which: 1, Flag: "printed"},
		},
		"unfinished-case-hides-loss-of-rollback": {
			{Do: "write"},
			{Do: "lose disk", Members: []int{0, 1}},
			{Do: "recover", Flag: "printed", Kill: "done stop-member"},
			{Do: "recover", Flag: "printed", RebuildOne: true},
			{Do: "write"},
			{Do: "rollback", Flag: "printed"},
		},
		"rewind-names-a-deleted-copy": {
			{Do: "write"},
			{Do: "ship"},
			{Do: "write"},
			{Do: "restore", Flag: "printed", RebuildOne: true, Kill: "done set-aside"},
			{Do: "start"},
			{Do: "resume", Which: 1, Flag: "printed"},
		},
		"unfinished-rollback-hides-loss": {
			{Do: "snapshot"},
			{Do: "write"},
			{Do: "lose disk"},
			{Do: "recover", Flag: "printed", Kill: "done put-in-place", KillAfter: 1},
			{Do: "rollback", Flag: "printed", Elsewhere: true, Kill: "any", KillAfter: 2},
		},
		"built-copy-outlives-its-source": {
			{Do: "write"},
			{Do: "copy disks"},
			{Do: "write"},
			{Do: "revert", Members: []int{0, 1}},
			{Do: "start"},
			{Do: "recover", Flag: "printed", Kill: "done build-member", KillAfter: 2},
			{Do: "lose data", Members: []int{0, 2}},
		},
		"replacement-leaves-a-snapshot": {
			{Do: "write"},
			{Do: "snapshot"},
			{Do: "write"},
			{Do: "lose data", Members: []int{0}},
			{Do: "recover", Flag: "printed"},
			{Do: "lose data"},
		},
		"replacement-leaves-a-data-dir": {
			{Do: "write"},
			{Do: "snapshot"},
			{Do: "write"},
			{Do: "copy disks"},
			{Do: "write"},
			{Do: "revert", Members: []int{0}},
			{Do: "start"},
			{Do: "recover", Flag: "printed"},
			{Do: "lose disk", Members: []int{1, 2}},
			{Do: "lose data"},
		},
		"rolled-back-cluster-leaves-a-snapshot": {
			{Do: "write"},
			{Do: "snapshot"},
			{Do: "write"},
			{Do: "restore", Flag: "printed"},
			{Do: "write"},
			{Do: "lose data", Members: []int{2}},
			{Do: "recover", Flag: "printed"},
			{Do: "rollback", Which: 1, Flag: "printed"},
			{Do: "write"},
			{Do: "lose data"},
		},
		"second-rollback-hides-loss": {
			{Do: "write"},
			{Do: "snapshot"},
			{Do: "cut power"},
			{Do: "recover", Flag: "printed"},
			{Do: "restore", Flag: "printed"},
			{Do: "write"},
			{Do: "rollback", Which: 2, Flag: "printed"},
			{Do: "rollback", Which: 1, Flag: "printed"},
		},
		"start-hides-loss-of-rollback": {
			{Do: "write"},
			{Do: "snapshot"},
			{Do: "restore", Flag: "printed"},
			{Do: "write"},
			{Do: "rollback", Flag: "printed"},
			{Do: "cut power"},
		},
		"resume-starts-reverted-disks": {
			{Do: "write"},
			{Do: "ship"},
			{Do: "lose disk"},
			{Do: "recover", Flag: "printed"},
			{Do: "write"},
			{Do: "ship"},
			{Do: "copy disks"},
			{Do: "write"},
			{Do: "ship"},
			{Do: "revert"},
			{Do: "resume", Which: 1},
		},
		"refusal-leads-with-the-worse-source": {
			{Do: "write"},
			{Do: "copy disks"},
			{Do: "write"},
			{Do: "revert", Members: []int{1, 2}},
			{Do: "start"},
		},
	} {
		if !sample.Exhaustive() && !slices.Contains(sampled, name) {
			continue
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			checkLife(t, life)
		})
	}
}
