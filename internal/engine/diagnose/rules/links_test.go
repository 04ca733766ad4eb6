package rules

import (
	"slices"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/verdict"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

func TestHostsAndEtcdAreLeftToTheirOwnRules(t *testing.T) {
	for name, want := range map[cluster.LinkName]int{cluster.LinkHost: 0, cluster.LinkEtcd: 0, cluster.LinkDNS: 0, cluster.LinkKubelet: 1} {
		v := view.Cluster{Facts: twoHosts(), Chain: []chain.Node{{Host: "h1", Links: []chain.Link{{Name: name, State: chain.Broken}}}}}
		if got := findBrokenLinks(v); len(got) != want {
			t.Errorf("%s is broken: got %d findings, want %d", name, len(got), want)
		}
	}
}

func TestALinkIsUncheckedOnlyIfNoHostHasSeenItWork(t *testing.T) {
	node := func(host string, state chain.LinkState) chain.Node {
		return chain.Node{Host: host, Links: []chain.Link{{Name: cluster.LinkEndpoint, State: state, Why: i18n.Verbatim("no kubeconfig")}}}
	}
	for other, want := range map[chain.LinkState][]string{working: nil, chain.Blocked: {"h1"}, chain.Unknown: {"h1", "h2"}} {
		if got, _ := Unchecked(view.Cluster{Chain: []chain.Node{node("h1", chain.Unknown), node("h2", other)}}); !slices.Equal(got, want) {
			t.Errorf("beside a link that is %v: got %q, want %q", other, got, want)
		}
	}
}

// working is the result of a check that has passed.
var working = passed(chain.Unknown)

func passed[S verdict.Scale](verdict.Result[S]) verdict.Result[S] {
	return verdict.Pass[S](verdict.Read("a fact", nil))
}
