package evidence

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/host/transport"
)

// The evidence of a host that was connected at the start, and of one that was not, survives a
// repair that deletes the log and is then interrupted.
func TestEvidenceSurvivesInterruptedRepair(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	caseDir, log := casefile.Directory{Dir: t.TempDir()}, filepath.Join(t.TempDir(), "log")
	contains := func(name, want string) {
		t.Helper()
		if b, err := os.ReadFile(caseDir.Path(name)); err != nil || !strings.Contains(string(b), want) {
			t.Errorf("%s does not contain %q: %v", name, want, err)
		}
	}
	var cfg cluster.Config
	for _, name := range []string{"early", "late", "down"} {
		m := cluster.Member{Name: name, Host: name, DataDir: t.TempDir()}
		m.Run.Process = &cluster.Process{Log: log}
		cfg.Members = append(cfg.Members, m)
		cfg.Hosts = append(cfg.Hosts, cluster.Host{Name: name, Via: cluster.ViaChild, StateDir: t.TempDir()})
	}
	run := transport.Command{Version: "test", Methods: func(string) transport.Methods { return rpc.Methods("test") }}.Run
	fleet, err := rpc.NewFleet(cfg, "test", func(cluster.Host) (transport.Transport, error) { return transport.Local{Run: run}, nil })
	must(err)
	defer fleet.Close()
	must(fleet.Hosts()[0].Reach(t.Context()))
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()

	must(os.WriteFile(log, []byte("at the start"), 0o600))
	c := Start(ctx, fleet)
	defer c.Close()
	c.fetching.Wait()
	must(os.WriteFile(log, []byte("after the observation"), 0o600))
	down := cluster.HostFacts{Name: "down"}
	down.Reached.Why = "no route to host"
	must(c.Preserve(ctx, fleet, cluster.Facts{Hosts: []cluster.HostFacts{down}}, caseDir))
	contains(initialFile, "at the start")
	contains(initialFile, "after the observation")

	must(os.Remove(log))
	interrupt()
	must(c.SaveJournals(ctx))
	must(Complete(caseDir)) // it needs only the case directory, as in a resume
	must(Complete(caseDir))
	contains("evidence/early/early-log.txt", "at the start")
	contains("evidence/late/late-log.txt", "after the observation")
	contains("evidence/down-missing.txt", "no route to host")
	contains(PackFile, "\x1f\x8b")
	for _, name := range []string{initialFile, "evidence/early/journals-missing.txt"} {
		if _, err := os.Stat(caseDir.Path(name)); err == nil {
			t.Errorf("%s exists", name)
		}
	}
}
