package diagnose_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// contentsAt returns the objects of the cluster uid at a revision. Each is written as NAME@REVISION.
func contentsAt(uid string, revision int64, objects ...string) cluster.Contents {
	const system = "/registry/namespaces/kube-system"
	c := cluster.Contents{Revision: revision, Objects: cluster.ObjectDigests{system: {Key: system, UID: uid, Created: 2, Modified: 2}}}
	for _, o := range objects {
		var at int64
		name, number, _ := strings.Cut(o, "@")
		_, _ = fmt.Sscan(number, &at)
		key := "/registry/configmaps/default/" + name
		c.Objects[key] = cluster.ObjectDigest{Key: key, UID: name, Created: at, Modified: at}
	}
	return c
}

// compared reads the sources that the diagnosis asks for, and diagnoses again. A source that is
// missing from contents cannot be read.
func compared(w *stories.World, contents map[string]cluster.Contents) (diagnose.Diagnosis, selection.Candidate) {
	var read []cluster.Known[cluster.Contents]
	sources := diagnose.SourcesToCompare(w.Facts, diagnose.Diagnose(w.Facts))
	for _, id := range sources {
		if c, ok := contents[id]; ok {
			read = append(read, cluster.Is(c))
		} else {
			read = append(read, cluster.Unknown[cluster.Contents]("timed out"))
		}
	}
	w.Facts.Compared = diagnose.Compare(w.Facts, sources, read)
	return chosen(w)
}

const fileID, m1ID = "snapshot:hm1:/b/s.db", "survivor:m1"

// The survivor m1 is at revision 80, and has the objects a and b.
func TestObjectsDecideBetweenASurvivorAndASnapshot(t *testing.T) {
	const namesFile, namesSurvivor = "salvor recover --source " + fileID, "salvor recover --source " + m1ID
	for name, x := range map[string]struct {
		file         cluster.Contents
		chosen, next string
	}{
		"an earlier state":            {contentsAt("uid", 50, "a@10"), m1ID, "salvor recover"},
		"a later state":               {contentsAt("uid", 500, "a@10", "b@70", "c@400"), fileID, "salvor case plan"},
		"one object was deleted":      {contentsAt("uid", 50, "a@10", "gone@40"), m1ID, "salvor recover"},
		"more would have been":        {contentsAt("uid", 50, "a@10", "x@40", "y@41"), m1ID, namesSurvivor},
		"a fork with more changes":    {contentsAt("uid", 75, "a@10", "x@60", "y@61"), fileID, namesFile},
		"a fork with more revisions":  {contentsAt("uid", 500, "a@10"), fileID, namesFile},
		"a fork with fewer changes":   {contentsAt("uid", 80, "a@10"), m1ID, namesSurvivor},
		"another cluster, with less":  {contentsAt("other", 500, "x@10"), m1ID, "salvor recover"},
		"another cluster, with more":  {contentsAt("other", 50, "x@10", "y@11", "z@12"), fileID, namesFile},
		"an emptied state of its own": {cluster.Contents{Revision: 500}, m1ID, "salvor recover"},
	} {
		w := stories.Serving().Gone("m2", "m3").Dead("m1").Snapshot(x.file.Revision)
		d, c := compared(w, map[string]cluster.Contents{m1ID: contentsAt("uid", 80, "a@10", "b@70"), fileID: x.file})
		if c.ID != x.chosen || d.Next != x.next || c.NeedsName != (len(d.Rivals()) > 0) {
			t.Errorf("%s: chose %s beside %d rivals, next is %q; want %s and %q", name, c.ID, len(d.Rivals()), d.Next, x.chosen, x.next)
		}
	}
}

func TestRivalsAreShownWithTheirObjects(t *testing.T) {
	w := stories.Serving().Gone("m2", "m3").Dead("m1").Snapshot(75)
	d, c := compared(w, map[string]cluster.Contents{m1ID: contentsAt("uid", 80, "a@10", "b@70"), fileID: contentsAt("uid", 75, "a@10", "x@60", "y@61")})
	advice := fmt.Sprint(d.Allowed)
	for _, want := range []string{"Only it has 2 objects, such as configmaps/default/x", "Or run `salvor recover --source survivor:m1`. Only it has 1 object, such as configmaps/default/b"} {
		if !strings.Contains(advice, want) {
			t.Errorf("want %q in %s", want, advice)
		}
	}
	if d.Summary.Key != "scenario.rivals" || c.Loss.Revisions.OK || !c.Loss.Forked {
		t.Errorf("got %q with loss %+v, want two histories and an unknown loss", d.Summary, c.Loss)
	}
}

// The snapshot is from before the first entry that the members' WALs still have.
func TestAPromiseNeedsEvidence(t *testing.T) {
	members := contentsAt("uid", 80, "a@10", "b@70")
	for name, x := range map[string]struct {
		contents      map[string]cluster.Contents
		proven, named bool
	}{
		"its objects are there":  {map[string]cluster.Contents{m1ID: members, fileID: contentsAt("uid", 20, "a@10")}, true, false},
		"one may be deleted":     {map[string]cluster.Contents{m1ID: members, fileID: contentsAt("uid", 20, "a@10", "x@15")}, false, false},
		"it could not be read":   {map[string]cluster.Contents{m1ID: members}, false, true},
		"it is from another one": {map[string]cluster.Contents{m1ID: members, fileID: contentsAt("uid", 20, "a@11")}, false, true},
	} {
		w := stories.Serving().Dead("m1", "m2", "m3").Snapshot(20)
		for _, m := range []string{"m1", "m2", "m3"} {
			w.Member(m).Disk.Value.Log.Value.FirstIndex = 32
		}
		if _, before := chosen(w); before.Loss.Proven {
			t.Errorf("%s: the loss is proven before the objects are read", name)
		}
		if _, c := compared(w, x.contents); c.ID != "disks" || c.Loss.None() != x.proven || c.NeedsName != x.named {
			t.Errorf("%s: got %+v, want proven = %t and named = %t", name, c, x.proven, x.named)
		}
	}
}

// The WAL of the stopped m3 ends long before those of the serving members begin.
func TestStoppedMemberWithoutAnOverlappingWAL(t *testing.T) {
	for name, x := range map[string]struct {
		m3     cluster.Contents
		next   string
		proven bool
	}{
		"it was only down": {contentsAt("uid", 30, "a@10", "b@25"), "salvor recover", true},
		"it has forked":    {contentsAt("uid", 30, "a@10", "x@24", "y@25"), "salvor restore survivor:m3", false},
	} {
		w := stories.Serving().Dead("m3").Reverted("m3")
		for _, m := range []string{"m1", "m2"} {
			log := &w.Member(m).Disk.Value.Log.Value
			log.FirstIndex, log.Samples = 80, nil
		}
		d, c := compared(w, map[string]cluster.Contents{"survivor:m2": contentsAt("uid", 90, "a@10", "b@25"), "survivor:m3": x.m3})
		if d.Next != x.next || c.Loss.None() != x.proven {
			t.Errorf("%s: next is %q with loss %+v, want %q and proven = %t", name, d.Next, c.Loss, x.next, x.proven)
		}
	}
}

func TestDataOfAnotherClusterIsNeverChosenUnasked(t *testing.T) {
	const emptied = "snapshot:hm1:/b/emptied.db"
	walOnly := func() *stories.World {
		w := stories.Serving().Gone("m2", "m3").Dead("m1").Damaged("m1", cluster.DamageDB).Snapshot(60)
		w.Member("m1").Disk.Value.Log.Value.FromBootstrap = true
		return w
	}
	laterBackup := func() *stories.World {
		return withSnapshot(allGone().Snapshot(60), "/b/emptied.db", 300, func(*cluster.SnapshotFacts) {})
	}
	contents := map[string]cluster.Contents{fileID: contentsAt("real", 60, "a@10", "b@20"), m1ID: contentsAt("new", 300), emptied: contentsAt("new", 300)}
	for name, build := range map[string]func() *stories.World{"a WAL without its db": walOnly, "a later backup": laterBackup} {
		for _, recorded := range []string{"", "real"} {
			w := build()
			w.Facts.Config.Identity.KubeSystemUID = recorded
			if _, c := compared(w, contents); c.ID != fileID || c.NeedsName != (recorded == "") {
				t.Errorf("%s, identity %q: got %+v, want the real cluster's snapshot, named unless its identity is recorded", name, recorded, c)
			}
		}
	}
}

func TestCopiedDBsAreUsedByNameAndOutvoteEachOther(t *testing.T) {
	w := allGone().Snapshot(60)
	contents := map[string]cluster.Contents{fileID: contentsAt("uid", 60, "a@10")}
	for _, name := range []string{"1", "2", "3"} {
		withSnapshot(w, name, 78, func(s *cluster.SnapshotFacts) { s.Trailer = cluster.TrailerMissing })
		contents["snapshot:hm1:"+name] = contentsAt("uid", 78, "a@10", "b@70")
	}
	rotten := contents["snapshot:hm1:1"].Objects["/registry/configmaps/default/b"]
	rotten.Sum++
	contents["snapshot:hm1:1"].Objects[rotten.Key] = rotten
	d, c := compared(w, contents)
	if d.Next != "salvor recover --source snapshot:hm1:2" || c.Loss.Doubt.Key != "candidate.unverified" || len(d.Rivals()) != 1 {
		t.Errorf("next is %q with the doubt %v and %d rivals, want the db that agrees with another", d.Next, c.Loss.Doubt, len(d.Rivals()))
	}
	delete(contents, "snapshot:hm1:2")
	if compared(w, contents); candidate(w, "snapshot:hm1:2").Integrity != selection.Unusable {
		t.Error("a db that cannot be read is still offered")
	}
}

// The WAL of m1 has five entries beyond its db, which may or may not have changed a key.
func TestARevisionIsExactOrUnknown(t *testing.T) {
	w := stories.Serving().Gone("m2", "m3").Dead("m1").Witness(90)
	w.Member("m1").Disk.Value.Log.Value.RevisionsBeyondDB = 5
	if _, c := chosen(w); c.Revision.OK || c.MinRevision != 80 || c.Loss.Revisions.OK {
		t.Errorf("before the replay: got %+v, want an unknown revision and loss", c)
	}
	if _, c := compared(w, map[string]cluster.Contents{m1ID: contentsAt("uid", 82)}); c.Revision.Value != 82 || c.Loss.Revisions.Value != 8 {
		t.Errorf("after the replay: got %+v, want revision 82 and a loss of 8", c)
	}
}

func TestCopiedDataDirAgainstTheMembers(t *testing.T) {
	const copyID = "copy:hm1:/d/m1.old"
	stopped := func() *stories.World { return stories.Serving().Dead("m1", "m2", "m3") }
	survivor := func() *stories.World { return stories.Serving().Gone("m1", "m2").Dead("m3") }
	for name, x := range map[string]struct {
		w             *stories.World
		chosen        string
		proven, named bool
	}{
		"an identical copy":              {withCopy(stopped(), 0, 0, 0), "disks", true, false},
		"an uncommitted extra entry":     {withCopy(stopped(), 0, 1, 0), "disks", true, false},
		"more in its db":                 {withCopy(stopped(), 40, 0, 0), copyID, false, true},
		"more in its WAL":                {withCopy(stopped(), 0, 3, 3), copyID, false, true},
		"more in its WAL than the last":  {withCopy(survivor(), 0, 3, 3), copyID, false, false},
		"an entry that may have counted": {withCopy(survivor(), 0, 1, 0), copyID, false, false},
	} {
		if _, c := chosen(x.w); c.ID != x.chosen || c.Loss.None() != x.proven || c.NeedsName != x.named {
			t.Errorf("%s: got %+v, want %s with proven = %t and named = %t", name, c, x.chosen, x.proven, x.named)
		}
	}
}

// A backup is fetched before it is used, and then compared like a file.
func TestBackupAgainstASurvivor(t *testing.T) {
	type backup = *cluster.BackupFacts
	for name, x := range map[string]struct {
		change func(backup)
		chosen string
		named  bool
	}{
		"later, with more":        {func(backup) {}, "vault:b", false},
		"earlier, with less":      {func(b backup) { b.Revision, b.Created = 50, b.Created.Add(-48*time.Hour) }, m1ID, false},
		"earlier, with more":      {func(b backup) { b.Created = b.Created.Add(-48 * time.Hour) }, m1ID, true},
		"untrusted":               {func(b backup) { b.Untrusted = true }, "vault:b", true},
		"of a superseded history": {func(b backup) { b.Superseded = true }, m1ID, false},
		"of another etcd cluster": {func(b backup) { b.ClusterID = "abc" }, m1ID, false},
		"failed its test restore": {func(b backup) { b.Failed = true }, m1ID, false},
		"on offline media":        {func(b backup) { b.OnlineTargets = nil }, m1ID, false},
	} {
		w := lastSurvivor()
		b := cluster.BackupFacts{ID: "b", OnlineTargets: []string{"disk"}, ClusterID: w.Member("m1").Disk.Value.ClusterID.Value.String(), Created: w.Facts.At.Add(-time.Hour), Revision: 5000}
		x.change(&b)
		w.Facts.Backups = cluster.Is([]cluster.BackupFacts{b})
		if _, c := chosen(w); c.ID != x.chosen || c.NeedsName != x.named {
			t.Errorf("%s: chose %s with named = %t, want %s and %t", name, c.ID, c.NeedsName, x.chosen, x.named)
		}
	}
}

// On Tuesday the cluster was restored to Monday's state, so later snapshots have lower revisions.
func TestMostRecentOfTwoBackedUpHistoriesIsRecommended(t *testing.T) {
	w := allGone()
	for i, path := range []string{"tue", "wed", "thu"} {
		withSnapshot(w, path, []int64{900, 500, 600}[i], saved(w, time.Duration(3-i)*24*time.Hour))
	}
	if d, c := chosen(w); c.Path != "thu" || !c.NeedsName || len(d.Rivals()) != 1 || d.Rivals()[0].Path != "tue" {
		t.Errorf("got %+v beside %v, want thu to be named, beside tue", c, d.Rivals())
	}
}

func TestLargeDBsAreReadOnlyIfTheChoiceOrAProofNeedsIt(t *testing.T) {
	for name, x := range map[string]struct {
		w    *stories.World
		want []string
	}{
		"one survivor and an older snapshot": {stories.Serving().Gone("m2", "m3").Dead("m1").Snapshot(20), nil},
		"one survivor and a newer snapshot":  {stories.Serving().Gone("m2", "m3").Dead("m1").Snapshot(500), []string{fileID, m1ID}},
		"a snapshot within the WALs":         {stories.Serving().Dead("m1", "m2", "m3").Snapshot(70), nil},
		"a snapshot from before the WALs":    {stories.Serving().Dead("m1", "m2", "m3").Snapshot(20), []string{m1ID, fileID}},
		"a serving cluster":                  {stories.Serving().Snapshot(20), nil},
	} {
		for _, m := range []string{"m1", "m2", "m3"} {
			disk := &x.w.Member(m).Disk.Value
			disk.DB.Value.Size, disk.Log.Value.FirstIndex = cluster.LargeDB+1, 32
		}
		if got := diagnose.SourcesToCompare(x.w.Facts, diagnose.Diagnose(x.w.Facts)); !slices.Equal(got, x.want) {
			t.Errorf("%s: reads %v, want %v", name, got, x.want)
		}
	}
}

// m1 and m2 have each other's data dirs, and have published their own names under those IDs.
func TestCrossedAddressesNeedARebuild(t *testing.T) {
	w := stories.Serving()
	for name, other := range map[string]string{"m1": "m2", "m2": "m1"} {
		m := w.Member(name)
		m.Live.Value.MemberID, m.Disk.Value.MemberID = cluster.ID(other[1]), cluster.Is(cluster.ID(other[1]))
		m.Start = cluster.Is(cluster.NextStart{PeerURLs: peerURLs(name)})
	}
	for _, name := range []string{"m1", "m2", "m3"} {
		list := w.Member(name).Live.Value.Members.Value
		list[0].Name, list[1].Name = "m2", "m1"
	}
	if d := diagnose.Diagnose(w.Facts); d.Next != "salvor restore survivor:m1" || allows(d, diagnose.ActReaddress) {
		t.Errorf("next is %q with the advice %v, want a rebuild", d.Next, d.Allowed)
	}
}

func TestACopyThatTheClusterHasLongOutlivedIsNoRival(t *testing.T) {
	type file = *cluster.SnapshotFacts
	const day = 24 * time.Hour
	for name, x := range map[string]struct {
		change    func(w *stories.World, old, last file)
		needsName bool
	}{
		"a dead cluster":                {func(*stories.World, file, file) {}, false},
		"it ended last week":            {func(w *stories.World, old, _ file) { old.Hazards.Value.Renewed = w.Facts.At.Add(-7 * day) }, true},
		"its successor is young":        {func(w *stories.World, _, last file) { last.Hazards.Value.Founded = w.Facts.At.Add(-day) }, true},
		"its successor is nearly empty": {func(_ *stories.World, _, last file) { last.Hazards.Value.Objects = 60 }, true},
		"a time in the future":          {func(w *stories.World, _, last file) { last.Hazards.Value.Renewed = w.Facts.At.Add(day) }, true},
		"a clock that was set back":     {func(_ *stories.World, old, _ file) { old.Hazards.Value.System = "uid" }, true},
	} {
		w := allGone()
		withSnapshot(w, "old", 90_000, saved(w, 90*day))
		withSnapshot(w, "last", 30_000, saved(w, time.Hour))
		old, last := &w.Facts.Hosts[0].Snapshots[0], &w.Facts.Hosts[0].Snapshots[1]
		old.Hazards.Value.System, old.Hazards.Value.Objects, last.Hazards.Value.Objects = "earlier", 200, 100
		last.Hazards.Value.Founded = w.Facts.At.Add(-89 * day)
		x.change(w, old, last)
		if _, c := chosen(w); c.NeedsName != x.needsName || !x.needsName && c.Path != "last" {
			t.Errorf("%s: chose %q with named = %t", name, c.Path, c.NeedsName)
		}
	}
}

// The vault's objects are not read, so the members show that the later cluster has long been in use.
func TestABackupInTheVaultOutlivesADeadCluster(t *testing.T) {
	const day = 24 * time.Hour
	w := lastSurvivor()
	own := &w.Member("m1").Hazards.Value
	own.Objects, own.Founded = 100, w.Facts.At.Add(-89*day)
	w.Facts.Identity = cluster.Is(cluster.Identity{KubeSystemUID: own.System, Backup: "b"})
	w.Facts.Backups = cluster.Is([]cluster.BackupFacts{{ID: "b", Created: w.Facts.At.Add(-2 * day), Revision: 70, KubeSystemUID: own.System,
		ClusterID: w.Member("m1").Disk.Value.ClusterID.Value.String(), OnlineTargets: []string{"nas"}}})
	old := cluster.CopyFacts{Path: "/old", Disk: w.Member("m1").Disk, Hazards: cluster.Is(cluster.Hazards{System: "earlier", Objects: 200, Renewed: w.Facts.At.Add(-90 * day)})}
	w.Facts.Hosts[0].Copies = []cluster.CopyFacts{old}
	ids := []string{"copy:hm1:/old", "survivor:m1"}
	w.Facts.Compared.Pairs = []cluster.UserChanges{{Source: ids[0], Other: ids[1], Changed: 200}, {Source: ids[1], Other: ids[0], Changed: 100}}
	if c := candidate(w, ids[0]); !strings.Contains(c.Why.String(), "long gone on without it") {
		t.Errorf("the old data dir: %s", c.Why)
	}
}
