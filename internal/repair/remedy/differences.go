package remedy

import (
	"cmp"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/spelling"
	"github.com/salvor-project/salvor/internal/host/staticpod"
	"github.com/salvor-project/salvor/internal/kube/objectdiff"
	"github.com/salvor-project/salvor/internal/repair/setup"
)

// difference is one setting in which a file differs from a source. The entry of the one that lacks it is zero.
type difference struct {
	good, now setup.Entry
	// undone is the file with only this setting taken from the source.
	undone []byte
	// inside is the path in the container, if the setting is a volume.
	inside string
}

func (x difference) key() string { return cmp.Or(x.good.Key, x.now.Key) }

// differences returns the settings in which a file differs from its source.
func (s inexactSource) differences() []difference {
	if _, err := staticpod.Read(s.Now.Data); err == nil {
		return podDifferences(s.Good.Data, s.Now.Data)
	}
	return textDifferences(string(s.Good.Data), string(s.Now.Data))
}

// podDifferences compares the flags and the volumes of two manifests, and nothing else.
func podDifferences(good, now []byte) (all []difference) {
	goodPod, goodErr := staticpod.Read(good)
	nowPod, nowErr := staticpod.Read(now)
	if cmp.Or(goodErr, nowErr) != nil {
		return nil
	}
	for _, x := range pairUp(flagsOf(goodPod), flagsOf(nowPod)) {
		var add []string
		if x.good.Key != "" {
			add = []string{x.good.Text}
		}
		var err error
		if x.undone, _, err = staticpod.WithFlags(now, func(flag string) bool { return flag == x.now.Key }, add); err == nil {
			all = append(all, x)
		}
	}
	for _, x := range pairUp(volumesOf(goodPod), volumesOf(nowPod)) {
		var err error
		if x.undone, err = staticpod.WithVolumeOf(now, good, x.key()); err == nil {
			x.inside, _, _ = strings.Cut(x.good.Value, " ")
			all = append(all, x)
		}
	}
	return all
}

func flagsOf(pod staticpod.Pod) (all []setup.Entry) {
	values := cmdline.Flags(pod.Main().Words())
	for _, word := range pod.Main().Words() {
		if name, _, _ := cmdline.Flag(word); name != "" {
			all = append(all, setup.Entry{Text: "--" + name + "=" + values[name], Key: name, Value: values[name]})
		}
	}
	return all
}

func volumesOf(pod staticpod.Pod) (all []setup.Entry) {
	for _, m := range pod.Main().Mounts() {
		all = append(all, setup.Entry{Text: m.Volume + " " + m.Inside + " " + m.Host, Key: m.Volume, Value: m.Inside + " " + m.Host})
	}
	return all
}

// textDifferences compares two configuration files, entry by entry.
func textDifferences(good, now string) (all []difference) {
	goodEntries, nowEntries := setup.Entries(good), setup.Entries(now)
	var removed, added []setup.Entry
	for _, l := range append(setup.Align(goodEntries, nowEntries), objectdiff.Line{}) {
		switch l.Kind {
		case objectdiff.Deleted:
			removed, goodEntries = append(removed, goodEntries[0]), goodEntries[1:]
		case objectdiff.Created:
			added, nowEntries = append(added, nowEntries[0]), nowEntries[1:]
		default:
			next := setup.Entry{Start: len(now), WholeLine: true}
			if len(nowEntries) > 0 {
				next, goodEntries, nowEntries = nowEntries[0], goodEntries[1:], nowEntries[1:]
			}
			all = append(all, undoEach(pairUp(removed, added), good, now, next)...)
			removed, added = nil, nil
		}
	}
	return all
}

// undoEach sets undone in the differences that can be undone by themselves, and drops the others. A
// missing entry goes before next.
func undoEach(differences []difference, good, now string, next setup.Entry) (all []difference) {
	for _, x := range differences {
		at := x.now
		if at.Line == 0 {
			at, at.End = next, next.Start
		}
		alike := x.good.Line == 0 || x.good.WholeLine == at.WholeLine
		replaceable := x.now.End > x.now.Start || x.now.Line == 0 && at.WholeLine
		if alike && replaceable && (x.good.Line == 0 || x.good.End > x.good.Start) {
			x.undone = []byte(now[:at.Start] + good[x.good.Start:x.good.End] + now[at.End:])
			all = append(all, x)
		}
	}
	return all
}

// pairUp matches the entries that are versions of one setting, and leaves out those that are equal. A
// key that only one side has may be a misspelling of another, or a wrong name for one with the same address or path.
func pairUp(good, now []setup.Entry) (all []difference) {
	const maxTypos, shortKey = 2, 4
	good, now = slices.Clone(good), slices.Clone(now)
	for _, matches := range []func(a, b setup.Entry) bool{
		func(a, b setup.Entry) bool { return a.Text == b.Text },
		func(a, b setup.Entry) bool { return a.Key == b.Key },
		func(a, b setup.Entry) bool {
			return len(a.Key) > shortKey && spelling.Distance(a.Key, b.Key) <= maxTypos
		},
		func(a, b setup.Entry) bool { return a.Value == b.Value && strings.ContainsAny(a.Value, "./:") },
	} {
		now = slices.DeleteFunc(now, func(b setup.Entry) bool {
			i := slices.IndexFunc(good, func(a setup.Entry) bool { return matches(a, b) })
			if i < 0 {
				return false
			}
			if good[i].Text != b.Text {
				all = append(all, difference{good: good[i], now: b})
			}
			good = slices.Delete(good, i, i+1)
			return true
		})
	}
	for _, e := range now {
		all = append(all, difference{now: e})
	}
	for _, e := range good {
		all = append(all, difference{good: e})
	}
	return all
}
