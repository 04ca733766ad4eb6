package action

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

func TestStartWritesSetupOnlyWithAnOverride(t *testing.T) {
	for _, a := range []StartMember{{InitialCluster: "m1=url"}, {Clients: []string{"url"}}, {Original: "case"}} {
		if !a.Traits().WritesSetup {
			t.Errorf("%+v does not count as writing the setup", a)
		}
	}
	if (StartMember{}).Traits().WritesSetup {
		t.Error("a plain start counts as writing the setup")
	}
}

func TestStartOfOneMemberCannotStartAnother(t *testing.T) {
	for name, want := range map[string]bool{"m1": true, "m2": false} {
		if got := CanStart(StartMember{Member: "m1"}, cluster.Member{Name: name}, true); got != want {
			t.Errorf("%s: got %t, want %t", name, got, want)
		}
	}
}

func TestBothRestartsOfABypassFormAGroup(t *testing.T) {
	for a, want := range map[RestartKubelet]bool{{}: false, {EndsBypass: true}: true, {Bypass: Bypass{Server: "url"}}: true} {
		if got := a.Traits().Group != ""; got != want {
			t.Errorf("%+v: is in a group: %t, want %t", a, got, want)
		}
	}
}

func TestUndoOfADeploymentKeepsAnEarlierOne(t *testing.T) {
	for previous, want := range map[string]Action{"": UndeployAgent{}, "old": DeployAgent{Settings: "old"}} {
		if got := (DeployAgent{Settings: "new", Previous: previous}).undo(); !reflect.DeepEqual(got, []Action{want}) {
			t.Errorf("after %q: got %+v, want %+v", previous, got, want)
		}
	}
}

func TestTextsSayWhatTheFieldsSelect(t *testing.T) {
	edit := func(n int) Action { return EditFiles{Edits: make([]cluster.FileEdit, n)} }
	install := func(n int) Action {
		var a InstallAgent
		a.Files = slices.Grow(a.Files, n)[:n]
		return a
	}
	for _, c := range []struct {
		with, without Action
		words         string
	}{
		{SaveOpenFiles{Earlier: "dir"}, SaveOpenFiles{}, "again"},
		{Salvage{WALDir: "wal"}, Salvage{DB: "db", WALDir: "wal"}, "from its first entry"},
		{edit(maxNamedFiles + 1), edit(maxNamedFiles), "…"},
		{install(5), install(4), "the agent and its keys"},
	} {
		if with, without := c.with.Text().String(), c.without.Text().String(); !strings.Contains(with, c.words) || strings.Contains(without, c.words) {
			t.Errorf("got %q and %q, want only the first to say %q", with, without, c.words)
		}
	}
}
