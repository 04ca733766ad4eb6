package verify

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
)

func TestQuotaAfterAnAlarm(t *testing.T) {
	for _, x := range []struct {
		size, quota int64
		want        casefile.CheckResult
		says        string
	}{
		{900, 1000, hasPassed, "more than 90%"},
		{910, 1000, casefile.Failed, "91% of the quota"},
		{1, 1000, hasPassed, "more than 1%"},
		{900, 0, casefile.NotApplicable, "no member reports"},
	} {
		v := verifierAfterRun(action.DisarmAlarm{}, "{}")
		v.live = []liveMember{{LiveMember: cluster.LiveMember{DBSize: x.size, DBQuota: x.quota}}}
		v.Facts.Hosts = []cluster.HostFacts{{Members: []cluster.MemberFacts{{Live: cluster.Is(v.live[0].LiveMember)}}}}
		wantCheck(t, v.quota()[0], x.want, x.says)
	}
}

func TestQuotaMustBeKnownOfEveryMember(t *testing.T) {
	v := verifierAfterRun(action.DisarmAlarm{}, "{}")
	v.Facts.Hosts = []cluster.HostFacts{{}}
	for name, quota := range map[string]int64{"a": 1000, "b": 0} {
		live := cluster.LiveMember{DBSize: 500, DBQuota: quota}
		v.live = append(v.live, liveMember{cluster.Member{Name: name}, live})
		v.Facts.Hosts[0].Members = append(v.Facts.Hosts[0].Members, cluster.MemberFacts{Name: name, Live: cluster.Is(live)})
	}
	if got := v.quota()[0]; !got.Unchecked() {
		t.Errorf("got %+v, want an unknown result that does not block", got)
	}
}

func TestQuotaFromMetrics(t *testing.T) {
	for _, c := range []struct {
		quota int64
		want  casefile.CheckResult
		says  string
	}{
		{1000, hasPassed, "more than 50%"},
		{1, casefile.Failed, "of the quota"},
		{0, casefile.NotApplicable, "no member reports"},
		{-1, casefile.NotApplicable, "no member reports"},
	} {
		v := verifierAfterRun(action.DisarmAlarm{}, "{}")
		v.live = []liveMember{{LiveMember: cluster.LiveMember{DBSize: 500}}}
		m := cluster.MemberFacts{Live: cluster.Is(v.live[0].LiveMember), Metrics: cluster.Is(cluster.EtcdMetrics{Quota: c.quota})}
		v.Facts.Hosts = []cluster.HostFacts{{Members: []cluster.MemberFacts{m}}}
		wantCheck(t, v.quota()[0], c.want, c.says)
	}
}
