package plan

import (
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

const oldCluster, builtCluster, otherCluster cluster.ID = 0xa, 0xb, 0xc

// Parts of the reasons that ChangedData returns.
const (
	saysServing = "is serving"
	saysUnseen  = "has data that this case has not seen"
	saysWrites  = "has accepted writes"
	saysLost    = "has lost its data"
	saysForeign = "was replaced"
)

var (
	memberOne = cluster.Member{Name: "m1", Host: "h1", DataDir: "/data"}
	memberTwo = cluster.Member{Name: "m2", Host: "h2", DataDir: "/data"}
	asideOne  = step("h1", "m1", action.SetAside{From: "/data"})
	placeOne  = step("h1", "m1", action.PutInPlace{To: "/data"})
	startOne  = step("h1", "m1", action.StartMember{Member: "m1"})

	unreadDisk = cluster.MemberFacts{}
	emptyDisk  = cluster.MemberFacts{Disk: cluster.Is(cluster.DataDir{})}
)

// diskAt returns a stopped member with the data of a cluster. Revision 1 means that it has no writes.
func diskAt(id cluster.ID, revision int64) cluster.MemberFacts {
	return cluster.MemberFacts{Disk: cluster.Is(cluster.DataDir{State: cluster.DirData, ClusterID: cluster.Is(id), MemberID: cluster.Is(cluster.ID(1)),
		DB: cluster.Is(cluster.DB{Revision: revision}), Log: cluster.Is(cluster.Log{})})}
}

// liveAt returns m with a process that serves a revision of a cluster.
func liveAt(m cluster.MemberFacts, id cluster.ID, revision int64) cluster.MemberFacts {
	m.Live = cluster.Is(cluster.LiveMember{ClusterID: id, MemberID: 1, Revision: revision, Linearizable: cluster.Is(true)})
	return m
}

func servingAt(id cluster.ID, revision int64) cluster.MemberFacts {
	return liveAt(diskAt(id, revision), id, revision)
}

// factsWith returns facts in which m1 and then m2 are in the given states, on reachable hosts.
func factsWith(states ...cluster.MemberFacts) (f cluster.Facts) {
	f.Config.Members = []cluster.Member{memberOne, memberTwo}[:len(states)]
	for i, m := range f.Config.Members {
		states[i].Name = m.Name
		f.Config.Hosts = append(f.Config.Hosts, cluster.Host{Name: m.Host})
		f.Hosts = append(f.Hosts, cluster.HostFacts{Name: m.Host, Reached: cluster.Is(cluster.HostInfo{}), Members: states[i : i+1]})
	}
	return f
}

func stepSet(steps ...Step) map[StepID]bool {
	set := map[StepID]bool{}
	for _, s := range steps {
		set[s.ID] = true
	}
	return set
}

func snapshotAt(id string, revision int64) selection.Candidate {
	return selection.Candidate{ID: id, Kind: selection.FromSnapshot, Revision: cluster.Is(revision)}
}

// rebuildOfOne returns a plan that replaces the data of m1 by a snapshot at revision 100.
func rebuildOfOne() Plan {
	return Plan{Source: snapshotAt("source", 100), Config: factsWith(emptyDisk).Config, Steps: []Step{asideOne, placeOne, startOne},
		Expect: Expect{BuiltBy: "build"}}
}

// checkReason fails unless got contains want. An empty want means that there must be no reason.
func checkReason(t *testing.T, name string, got i18n.Text, want string) {
	t.Helper()
	if got.IsZero() != (want == "") || !strings.Contains(got.String(), want) {
		t.Errorf("%s: got %q, want %q", name, got, want)
	}
}

func TestOnlyUsableBackupsAreAheadOfTheSource(t *testing.T) {
	for name, c := range map[string]struct {
		candidate selection.Candidate
		want      bool
	}{
		"snapshot, one ahead": {snapshotAt("s", 101), true},
		"same revision":       {snapshotAt("s", 100), false},
		"older":               {snapshotAt("s", 99), false},
		"vault":               {selection.Candidate{Kind: selection.FromVault, MinRevision: 101}, true},
		"not a backup":        {selection.Candidate{Kind: selection.FromSurvivor, MinRevision: 101}, false},
		"unusable":            {selection.Candidate{Kind: selection.FromSnapshot, MinRevision: 101, Integrity: selection.Unusable}, false},
	} {
		if got := rebuildOfOne().isBehind(c.candidate); got != c.want {
			t.Errorf("%s: isBehind = %t, want %t", name, got, c.want)
		}
	}
}

func TestLaterBackupStopsOnlyARebuildThatHasNotServed(t *testing.T) {
	const newer = "is newer than the plan"
	for name, c := range map[string]struct {
		builtBy  StepID
		seen     cluster.MemberFacts
		begun    Step
		revision int64
		after    time.Duration
		want     string
	}{
		"later and ahead":      {"build", emptyDisk, asideOne, 101, 1, newer},
		"as old as the plan":   {"build", emptyDisk, asideOne, 101, 0, ""},
		"not ahead":            {"build", emptyDisk, asideOne, 100, 1, ""},
		"no rebuild":           {"", emptyDisk, asideOne, 101, 1, ""},
		"was serving":          {"build", servingAt(oldCluster, 100), asideOne, 101, 1, ""},
		"a member has started": {"build", emptyDisk, startOne, 101, 1, ""},
	} {
		p, seen, backup := rebuildOfOne(), factsWith(c.seen), snapshotAt("later", c.revision)
		p.Expect.BuiltBy, backup.At = c.builtBy, seen.At.Add(c.after)
		checkReason(t, name, p.laterBackup(seen, []selection.Candidate{backup}, Progress{Begun: stepSet(c.begun)}), c.want)
	}
}

func TestServingNeedsASuccessfulRead(t *testing.T) {
	for _, c := range []struct{ responds, asked, succeeded, want bool }{
		{true, true, true, true}, {false, true, true, false}, {true, false, true, false}, {true, true, false, false},
	} {
		var m cluster.MemberFacts
		m.Live.OK, m.Live.Value.Linearizable = c.responds, cluster.Known[bool]{OK: c.asked, Value: c.succeeded}
		if got := serves(m); got != c.want {
			t.Errorf("%+v: serves = %t", c, got)
		}
	}
}

func TestStepsThatMoveTheDataOfAMember(t *testing.T) {
	for name, c := range map[string]struct {
		step Step
		want bool
	}{
		"data dir":     {asideOne, true},
		"member dir":   {step("h1", "m1", action.SetAside{From: "/data/member"}), true},
		"another dir":  {step("h1", "m1", action.SetAside{From: "/wal"}), false},
		"another host": {step("h2", "m2", action.SetAside{From: "/data"}), false},
		"another kind": {placeOne, false},
	} {
		p := rebuildOfOne()
		p.Steps = []Step{c.step}
		if hosts := p.HostsWithReplacedData(); len(hosts) == 1 != c.want {
			t.Errorf("%s: data is replaced on %v, want on h1: %t", name, hosts, c.want)
		}
	}
}

func TestGoneHostMustNotListen(t *testing.T) {
	for name, c := range map[string]struct {
		task      Task
		gone      bool
		listening []string
		begun     Step
		want      string
	}{
		"listens":              {"", true, []string{"h1:2380"}, asideOne, "accepts connections"},
		"silent":               {"", true, nil, asideOne, ""},
		"not declared gone":    {"", false, []string{"h1:2380"}, asideOne, ""},
		"a member has started": {"", true, []string{"h1:2380"}, startOne, ""},
		"not a recovery":       {TaskProtect, true, []string{"h1:2380"}, asideOne, ""},
	} {
		p, seen := rebuildOfOne(), cluster.Facts{Config: cluster.Config{Hosts: []cluster.Host{{Name: "h1", Gone: c.gone}}}}
		p.Task = c.task
		now := cluster.Facts{Hosts: []cluster.HostFacts{{Name: "h1", StillListening: c.listening}}}
		checkReason(t, name, p.ChangedData(seen, now, nil, Progress{Begun: stepSet(c.begun)}), c.want)
	}
}

func TestOnlyAKeptQuorumCoversNewWrites(t *testing.T) {
	before, after, quorum := diskAt(oldCluster, 100), diskAt(oldCluster, 101), servingAt(oldCluster, 101)
	for name, c := range map[string]struct {
		seen, now, kept cluster.MemberFacts
		want            string
	}{
		"follows the quorum":         {before, after, quorum, ""},
		"the kept member is down":    {before, after, after, saysWrites},
		"quorum of another cluster":  {before, after, servingAt(otherCluster, 101), saysWrites},
		"only the replaced serves":   {before, quorum, after, saysServing},
		"writes of another cluster":  {diskAt(otherCluster, 100), diskAt(otherCluster, 101), quorum, saysWrites},
		"had no data when last seen": {emptyDisk, after, quorum, saysUnseen},
	} {
		seen := factsWith(c.seen, before)
		p := Plan{Config: seen.Config, Steps: []Step{asideOne}, Expect: Expect{ClusterID: oldCluster}}
		checkReason(t, name, p.ChangedData(seen, factsWith(c.now, c.kept), nil, Progress{}), c.want)
	}
}

func TestLeftOutMemberMustNotReturnAhead(t *testing.T) {
	withWAL := func(db, beyond int64) cluster.MemberFacts {
		m := diskAt(oldCluster, db)
		m.Disk.Value.Log.Value.RevisionsBeyondDB = beyond
		return m
	}
	for name, c := range map[string]struct {
		seen, now cluster.MemberFacts
		begun     Step
		want      string
	}{
		"level with the source":    {unreadDisk, withWAL(90, 10), asideOne, ""},
		"its WAL is one ahead":     {unreadDisk, withWAL(90, 11), asideOne, saysUnseen},
		"was seen and passed over": {withWAL(90, 11), withWAL(90, 11), asideOne, ""},
		"a member has started":     {unreadDisk, withWAL(90, 11), startOne, ""},
		"serves the old cluster":   {unreadDisk, servingAt(oldCluster, 90), startOne, saysServing},
		"serves the built cluster": {unreadDisk, servingAt(builtCluster, 200), startOne, ""},
	} {
		data := memberData{plan: rebuildOfOne(), member: memberTwo, seen: c.seen, now: c.now, progress: Progress{Built: builtCluster, Begun: stepSet(c.begun)}}
		checkReason(t, name, data.change(), c.want)
	}
}

func TestReplacedDataMustHaveNoUnseenWrites(t *testing.T) {
	before, after, serving := diskAt(oldCluster, 100), diskAt(oldCluster, 101), servingAt(oldCluster, 100)
	deleted, stop := before, time.Unix(1000, 0)
	deleted.Process.Value.DBDeleted = true
	modified := func(offset time.Duration) cluster.MemberFacts {
		m := after
		m.Disk.Value.Modified = stop.Add(offset)
		return m
	}
	for name, c := range map[string]struct {
		seen, now cluster.MemberFacts
		resumed   bool
		want      string
	}{
		"unchanged":                {before, before, true, ""},
		"no longer readable":       {before, unreadDisk, true, "cannot be read"},
		"never readable":           {unreadDisk, unreadDisk, true, ""},
		"unreadable, but runs":     {unreadDisk, liveAt(unreadDisk, oldCluster, 100), true, "cannot be read"},
		"deleted since":            {before, deleted, true, "were deleted since"},
		"deleted before":           {deleted, deleted, true, ""},
		"has begun to serve":       {before, serving, true, saysServing},
		"still serves":             {serving, serving, true, ""},
		"just approved, serving":   {serving, after, false, ""},
		"just approved, stopped":   {before, after, false, saysWrites},
		"written before the stop":  {serving, modified(-1), true, ""},
		"written at the stop":      {serving, modified(0), true, saysWrites},
		"written at unknown time":  {serving, after, true, saysWrites},
		"written, but was stopped": {before, modified(-1), true, saysWrites},
	} {
		done := Progress{Resumed: c.resumed, Stopped: map[string]time.Time{"m1": stop}}
		checkReason(t, name, memberData{plan: rebuildOfOne(), member: memberOne, seen: c.seen, now: c.now, progress: done}.change(), c.want)
	}
}

func TestHasMoreWrites(t *testing.T) {
	dir := func(revision int64, first, last uint64, writes int64) cluster.DataDir {
		return cluster.DataDir{DB: cluster.Is(cluster.DB{Revision: revision}),
			Log: cluster.Is(cluster.Log{FirstIndex: first, LastIndex: last, Writes: writes, RevisionsBeyondDB: 10})}
	}
	was := dir(90, 1, 50, 30)
	for name, c := range map[string]struct {
		was, is cluster.DataDir
		want    bool
	}{
		"has applied its WAL":   {was, dir(100, 1, 50, 30), false},
		"one beyond its WAL":    {was, dir(101, 1, 50, 30), true},
		"the db was unreadable": {cluster.DataDir{Log: was.Log}, was, false},
		"an election":           {was, dir(90, 1, 51, 30), false},
		"a write":               {was, dir(90, 1, 51, 31), true},
		"grown and purged":      {was, dir(90, 2, 51, 30), true},
		"only purged":           {was, dir(90, 2, 50, 29), false},
	} {
		if got := hasMoreWrites(c.was, c.is); got != c.want {
			t.Errorf("%s: hasMoreWrites = %t, want %t", name, got, c.want)
		}
	}
}

func TestKeptDataMustNotGoBack(t *testing.T) {
	wal := func(read bool, commit, last uint64) cluster.MemberFacts {
		m := diskAt(oldCluster, 100)
		m.Disk.Value.Log = cluster.Known[cluster.Log]{OK: read, Value: cluster.Log{Commit: commit, LastIndex: last}}
		return m
	}
	for name, c := range map[string]struct {
		seen, now cluster.MemberFacts
		want      string
	}{
		"lost only uncommitted entries": {wal(true, 40, 50), wal(true, 40, 40), ""},
		"lost a committed entry":        {wal(true, 40, 50), wal(true, 39, 39), "has gone back"},
		"never had all committed ones":  {wal(true, 60, 50), wal(true, 60, 50), ""},
		"was unreadable":                {wal(false, 40, 50), wal(true, 39, 39), ""},
		"is unreadable":                 {wal(true, 40, 50), wal(false, 0, 0), ""},
	} {
		checkReason(t, name, memberData{member: memberOne, seen: c.seen, now: c.now}.changeOfKept(), c.want)
	}
}

func TestSeenDataMustStillBeThere(t *testing.T) {
	old, rejoined := diskAt(oldCluster, 100), diskAt(oldCluster, 100)
	rejoined.Disk.Value.MemberID.Value++
	for name, c := range map[string]struct {
		seen, now cluster.MemberFacts
		want      string
	}{
		"unchanged":                  {old, old, ""},
		"had no writes":              {diskAt(otherCluster, 1), emptyDisk, ""},
		"emptied":                    {old, emptyDisk, saysLost},
		"emptied, runs without data": {old, liveAt(emptyDisk, oldCluster, 1), saysLost},
		"emptied, runs with a write": {old, liveAt(emptyDisk, oldCluster, 2), ""},
		"unreadable":                 {old, unreadDisk, ""},
		"another cluster":            {old, diskAt(otherCluster, 100), saysForeign},
		"another member":             {old, rejoined, saysForeign},
		"its cluster was unknown":    {diskAt(0, 100), old, ""},
		"its cluster is unknown":     {old, diskAt(0, 100), ""},
	} {
		checkReason(t, name, memberData{member: memberOne, seen: c.seen, now: c.now}.changeOfIdentity(), c.want)
	}
}

func TestDataDirAfterTheMoveMustBeThePlansOwn(t *testing.T) {
	rebuild, join, undo := rebuildOfOne(), Plan{Steps: []Step{asideOne, startOne}, Expect: Expect{ClusterID: oldCluster}}, rebuildOfOne()
	undo.Undoes = "case-1"
	moved, placed := Progress{Built: builtCluster}, Progress{Built: builtCluster, Done: stepSet(placeOne)}
	for name, c := range map[string]struct {
		plan Plan
		done Progress
		now  cluster.MemberFacts
		want string
	}{
		"still empty":             {rebuild, moved, emptyDisk, ""},
		"foreign, without writes": {rebuild, moved, diskAt(otherCluster, 1), ""},
		"foreign, with a write":   {rebuild, moved, diskAt(otherCluster, 2), saysForeign},
		"without a cluster ID":    {rebuild, moved, diskAt(0, 2), ""},
		"placed":                  {rebuild, placed, diskAt(builtCluster, 200), ""},
		"placed, then emptied":    {rebuild, placed, emptyDisk, saysLost},
		"placed, then replaced":   {rebuild, placed, diskAt(otherCluster, 1), saysForeign},
		"placed, then unreadable": {rebuild, placed, unreadDisk, ""},
		"a rollback":              {undo, placed, diskAt(oldCluster, 100), ""},
		"joined by the plan":      {join, Progress{Begun: stepSet(startOne)}, diskAt(oldCluster, 100), ""},
		"joined by hand":          {join, Progress{}, diskAt(oldCluster, 100), saysForeign},
	} {
		checkReason(t, name, memberData{plan: c.plan, member: memberOne, progress: c.done, now: c.now}.changeSinceMoved(), c.want)
	}
}
