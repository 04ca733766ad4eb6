package opener

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/salvor-project/salvor/internal/base/choice"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/hazard"
)

// maxRead is how many small candidates have their objects compared although they fit one history.
// maxRivals limits the extracted files that are kept beside the best.
const maxRead, maxRivals = 4, 3

// choose returns the best of some candidates and its rivals. It verifies only those that it returns.
func (s *search) choose(ctx context.Context, all []*candidate) (best *candidate, rivals []*candidate) {
	for _, c := range all {
		c.peek(ctx)
	}
	left := slices.SortedStableFunc(slices.Values(all), newestFirst)
	if slices.ContainsFunc(left, func(c *candidate) bool { return !c.ofSideEtcd }) {
		left = slices.DeleteFunc(left, func(c *candidate) bool { return c.ofSideEtcd })
	}
	for newest := left[0]; ; {
		left = slices.DeleteFunc(left, func(c *candidate) bool { return c.grade == unusable })
		if len(left) == 0 {
			return newest, nil
		}
		tops := s.compare(ctx, left).tops()
		if !slices.ContainsFunc(tops, func(c *candidate) bool { return c.verify(ctx) == unusable }) {
			return s.withIntactRival(ctx, tops, left)
		}
	}
}

// withIntactRival keeps the newest intact candidate beside one that cannot be verified. If the two are
// equal, the intact one is the best.
func (s *search) withIntactRival(ctx context.Context, tops, all []*candidate) (best *candidate, rivals []*candidate) {
	best, rivals = tops[0], tops[1:min(len(tops), maxRivals+1)]
	if slices.ContainsFunc(tops, func(c *candidate) bool { return c.grade == intact }) {
		return best, rivals
	}
	i := slices.IndexFunc(all, func(c *candidate) bool { return c.verify(ctx) == intact })
	switch {
	case i < 0:
		return best, rivals
	case s.compare(ctx, []*candidate{all[i], best}).Relate(1, 0).Covered():
		return all[i], rivals
	}
	return best, append(rivals, all[i])
}

// comparison is the evidence about some candidates. It implements choice.Evidence.
type comparison struct {
	all      []*candidate
	compared cluster.Comparisons
}

// compare reads the objects of the candidates, if their positions do not fit one history or that is cheap.
func (s *search) compare(ctx context.Context, all []*candidate) comparison {
	x := comparison{all: all}
	isOpen := len(x.tops()) > 1
	var names []string
	var contents []cluster.Known[cluster.Contents]
	for _, c := range all {
		isCheap := s.read < maxRead && c.size <= cluster.LargeDB
		if c.contents == nil && len(all) > 1 && (isOpen || isCheap) {
			s.read++
			c.readContents(ctx)
		}
		if c.contents != nil {
			names, contents = append(names, c.Name), append(contents, *c.contents)
		}
	}
	x.compared = choice.Compare(names, contents, func(string, string) bool { return false })
	return x
}

// tops returns the recommended candidate, followed by its rivals.
func (x comparison) tops() (tops []*candidate) {
	copies := make([]choice.Copy, len(x.all))
	for i, c := range x.all {
		copies[i] = c.data
	}
	result := choice.Choose(copies, x)
	for _, i := range slices.Concat([]int{result.Best}, result.Rivals) {
		tops = append(tops, x.all[i])
	}
	return tops
}

// Relate implements choice.Evidence.
func (x comparison) Relate(i, j int) choice.Relation {
	inner, outer := x.all[i], x.all[j]
	mayFollow := outer.data.MayFollow(inner.data)
	switch r := choice.RelateObjects(x.compared, inner.Name, outer.Name, mayFollow); {
	case outer.data.Supersedes(inner.data):
		return choice.Contained
	case outer.data.IsOtherCluster(inner.data):
		return choice.Forked
	case r == choice.Unknown && mayFollow && outer.resembles(inner):
		return choice.Presumed
	default:
		return r
	}
}

// resembles reports whether c has a member of earlier, and most of its size. If not, it may be another cluster's.
func (c *candidate) resembles(earlier *candidate) bool {
	sharesMember := slices.ContainsFunc(c.members, func(m cluster.MemberEntry) bool {
		return slices.ContainsFunc(earlier.members, func(o cluster.MemberEntry) bool { return o.ID == m.ID })
	})
	return (sharesMember || len(earlier.members) == 0) && 2*c.size >= earlier.size
}

// Lead implements choice.Evidence.
func (x comparison) Lead(i, j int) (int64, bool) {
	_, compared := x.compared.Between(x.all[i].Name, x.all[j].Name)
	return x.compared.Lead(x.all[i].Name, x.all[j].Name), compared
}

// readContents replays a candidate's WAL, and reads its objects. They show its cluster and its time.
func (c *candidate) readContents(ctx context.Context) {
	quiet := *c.Input
	quiet.options.Remark = nil
	contents, leases := cluster.Contents{Objects: cluster.ObjectDigests{}}, hazard.New(hazard.Inputs{Now: time.Now()})
	err := quiet.eachRecord(ctx, &contents.Revision, func(kv *mvccpb.KeyValue) error {
		d := kube.Digest(string(kv.Key), kv.Value, kv.CreateRevision, kv.ModRevision)
		if contents.Objects[d.Key] = d; strings.HasPrefix(d.Key, kube.Root+"leases/kube-system/") {
			leases.Add(d.Key, kv.Value)
		}
		return nil
	})
	known := cluster.From(contents, err)
	if c.contents = &known; err == nil {
		c.data.Revision, c.data.Exact = contents.Revision, true
		c.data.Cluster, c.data.Written = choice.ClusterOf(contents.KubeSystemUID(), contents.Revision), leases.Done().Renewed
	}
}

// eachRecord visits the live records of the input, and sets revision to theirs.
func (in *Input) eachRecord(ctx context.Context, revision *int64, visit func(*mvccpb.KeyValue) error) error {
	db, err := in.CompleteDB(ctx)
	if err != nil {
		return err
	}
	keys, err := datadir.OpenLookup(ctx, db, 0)
	if err != nil {
		return err
	}
	defer keys.Close()
	*revision = keys.Revision()
	return keys.Each(ctx, "/", "", visit)
}

// addFilesBeside makes a rival of the newest snapshot in a data dir's top directory, if that has a higher
// revision. The data dir stays the input, because it was named.
func (s *search) addFilesBeside(ctx context.Context) {
	entries, _ := s.list(ctx, s.name, 0) // the data dir is used whatever else is there
	s.skipped = nil
	for _, e := range entries {
		if head, err := readHead(e.path); e.isDataDir || err != nil || !isDB(head) || e.path == s.best.DB || strings.HasSuffix(e.path, ".snap.db") {
			continue
		}
		c := &candidate{Input: s.newFile(e.path, e.path, e.modified)}
		c.peek(ctx)
		if s.best.peek(ctx); s.best.grade != unusable && c.data.Revision > s.best.data.Revision && c.verify(ctx) == intact {
			s.found = append(s.found, c)
			s.rivals = []*candidate{slices.MinFunc(append(s.rivals, c), newestFirst)}
		}
	}
}

// undecided returns why only the user can choose among the candidates, or nil.
func (s *search) undecided() error {
	rivals := slices.DeleteFunc(slices.Clone(s.rivals), func(c *candidate) bool { return s.keeps(c) && s.best.IsDataDir() })
	if len(rivals) == 0 {
		return nil
	}
	best, rival := cluster.PrintableLine(cmp.Or(s.best.memberDirName(), s.best.Name)), cluster.PrintableLine(rivals[0].Name)
	err := i18n.Errorf("%s and %s differ, and neither is known to contain the other", best, rival)
	switch {
	case s.best.Name == s.name:
		err = i18n.Errorf("%s is newer than %s", rival, best)
	case s.best.grade < intact:
		err = i18n.Errorf("%s cannot be verified, and has writes that %s lacks", best, rival)
	}
	if s.best.extracted || rivals[0].extracted {
		return i18n.WithHint(err, "extract the one to use, and name it instead of %s; `salvor snapshot diff` compares two", s.name)
	}
	return i18n.WithHint(err, "name the one to use instead of %s; `salvor snapshot diff` compares two", s.name)
}

// memberDirName returns the name by which a data dir can be used without the files beside it, or "".
func (c *candidate) memberDirName() string {
	if !c.IsDataDir() || c.extracted {
		return ""
	}
	return datadir.MemberDir(c.Dir)
}
