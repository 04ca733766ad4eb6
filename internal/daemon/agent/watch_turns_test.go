package agent

import (
	"slices"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// configOfAgent returns the configuration on one of three hosts with an agent, or on a worker without one.
func configOfAgent(local int) cluster.Config {
	cfg := cluster.Config{Cluster: "prod", Hosts: []cluster.Host{
		{Name: "worker", Via: cluster.ViaSSH},
		{Name: "cp-1", Via: cluster.ViaSSH, Agent: "cp-1:9380"},
		{Name: "cp-2", Via: cluster.ViaSSH, Agent: "cp-2:9380"},
		{Name: "cp-3", Via: cluster.ViaSSH, Agent: "cp-3:9380"},
	}}
	cfg.Watch.Every, cfg.Hosts[local].Via = cluster.Duration(time.Minute), cluster.ViaLocal
	return cfg
}

// Agents that start together must be apart after three checks, even if their checks differ in length.
func TestAgentsTakeTurnsToWatch(t *testing.T) {
	for second := range 60 {
		start := time.Date(2026, 1, 2, 3, 4, second, 0, time.UTC)
		var phases []time.Duration
		for local := 1; local <= 3; local++ {
			now := start
			for range 2 {
				now = now.Add(time.Duration(local) * 3 * time.Second) // the check
				pause := pauseUntilTurn(configOfAgent(local), now)
				if pause < 30*time.Second || pause > time.Minute {
					t.Fatalf("at %s: got a pause of %s, want 30s to 1m", now, pause)
				}
				now = now.Add(pause)
			}
			now = now.Add(pauseUntilTurn(configOfAgent(local), now))
			phases = append(phases, now.Sub(start)%time.Minute)
		}
		slices.Sort(phases)
		if phases[1]-phases[0] != 20*time.Second || phases[2]-phases[1] != 20*time.Second {
			t.Errorf("started at %s: the checks are at %v in each minute, want them 20s apart", start, phases)
		}
	}
}

func TestAgentWithoutPeersPausesForTheInterval(t *testing.T) {
	if got := pauseUntilTurn(configOfAgent(0), time.Now()); got != time.Minute {
		t.Errorf("got %s, want 1m", got)
	}
}
