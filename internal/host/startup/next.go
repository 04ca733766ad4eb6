package startup

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/etcdflags"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/staticpod"
	"github.com/salvor-project/salvor/internal/host/unitfile"
)

// Next predicts what the member's next start would do.
func Next(ctx context.Context, m cluster.Member) (cluster.NextStart, error) {
	s, err := Read(ctx, m)
	if err != nil && m.Run.StaticPod != "" {
		if next, harmful := harmfulCopy(m); harmful {
			return next, nil
		}
	}
	if errors.Is(err, node.ErrNoManifest) || errors.Is(err, fs.ErrNotExist) {
		return withoutStartFiles(m), nil
	}
	if err != nil {
		return cluster.NextStart{}, i18n.Errorf("read the start settings of %s: %w", m.Name, err)
	}
	next, err := s.Next(m)
	next.Changed = s.lastChange(m)
	return next, err
}

// NextWithManifest predicts what a static pod's start would do with another manifest. One that is invalid
// starts nothing.
func NextWithManifest(m cluster.Member, manifest []byte) cluster.NextStart {
	pod, err := staticpod.Read(manifest)
	if err != nil {
		return cluster.NextStart{}
	}
	s := ofPod(pod)
	s.files = []string{m.Run.StaticPod}
	next, _ := s.Next(m)
	return next
}

// NextAfterReload is like Next for a unit whose files systemd has yet to load.
func NextAfterReload(ctx context.Context, m cluster.Member) (cluster.NextStart, error) {
	name := node.UnitName(m.Run.Systemd)
	files := unitfile.Files("", name)
	if len(files) == 0 {
		return Next(ctx, m)
	}
	s, err := OfUnit(node.Unit{Name: name, File: files[0], DropIns: files[1:]})
	if err != nil {
		return cluster.NextStart{}, err
	}
	return s.Next(m)
}

// withoutStartFiles describes a member whose unit or manifest is missing. If all of its certificates
// are missing too, the host was reset, and the member cannot be recreated from what is left.
func withoutStartFiles(m cluster.Member) cluster.NextStart {
	out := cluster.NextStart{MissingFiles: []string{m.Run.StaticPod + m.Run.Systemd}}
	configured, gone := 0, 0
	for _, f := range []string{m.Certificates.Server, m.Certificates.Peer, m.Certificates.CA, m.Certificates.PeerCA} {
		if f == "" {
			continue
		}
		configured++
		if _, err := os.Stat(f); errors.Is(err, fs.ErrNotExist) {
			gone++
			if !slices.Contains(out.MissingFiles, f) {
				out.MissingFiles = append(out.MissingFiles, f)
			}
		}
	}
	out.Reset = configured > 0 && gone == configured
	return out
}

// Next predicts what this start would do.
func (s Start) Next(m cluster.Member) (cluster.NextStart, error) {
	set, err := s.settings()
	if err != nil {
		return cluster.NextStart{}, i18n.Errorf("read the start settings of %s: %w", m.Name, err)
	}
	if set["data-dir"] == "" && s.startsEtcdDirectly() && m.Run.Systemd != "" { // the unit may still exist although its settings were deleted
		_, err := os.Stat(filepath.Join(m.DataDir, "member"))
		if missing := withoutStartFiles(m); missing.Reset && errors.Is(err, fs.ErrNotExist) {
			return cluster.NextStart{MissingFiles: missing.MissingFiles[1:], Reset: true}, nil // Gone[0] is the unit
		}
	}
	var out cluster.NextStart
	if truthy(set[cmdline.ForceNewCluster]) || s.scriptForces() || slices.ContainsFunc(s.pendingArgv, isForceFlag) {
		out.Forced = s.forcedBy()
	}
	out.Forced = append(out.Forced, s.forcingDuplicates...)
	out.Deletes, out.Uses = s.deletions(m), s.usedPathsInDataDir(m)
	if err := s.checkJoinable(m); err != nil {
		out.Refuses, out.RefusesText = i18n.Record(i18n.ErrorText(err))
	}
	s.recordDirs(m, set, &out)
	out.PeerURLs, out.ListenURLs = urls(set["initial-advertise-peer-urls"]), urls(set["listen-client-urls"]+","+set["listen-peer-urls"])
	return out, nil
}

// urls splits the value of a flag that lists URLs.
func urls(list string) []string {
	return slices.Collect(strings.FieldsFuncSeq(list, func(r rune) bool { return r == ',' || r == ' ' }))
}

// recordDirs records where etcd would look for its data and its WAL. It records nothing that a script
// could override.
func (s Start) recordDirs(m cluster.Member, set etcdflags.Settings, out *cluster.NextStart) {
	dir := set["data-dir"]
	if dir == "" && s.startsEtcdDirectly() && m.Run.Process == nil {
		dir = set.DataDir(s.dir)
	}
	if dir == "" {
		return
	}
	if !filepath.IsAbs(dir) {
		dir = filepath.Join(s.dir, dir)
	}
	hostDir, mounted := s.onHost(dir)
	out.DataDir, out.Unmounted = hostDir, !mounted
	if !mounted {
		return
	}
	if node.Resolve(out.DataDir) != node.Resolve(m.DataDir) {
		out.UnexpectedDir = out.DataDir
		return
	}
	wal := set["wal-dir"]
	switch {
	case wal == "" && s.startsEtcdDirectly():
		wal = filepath.Join(out.DataDir, "member", "wal")
	case wal == "" || !filepath.IsAbs(wal):
		return
	default:
		if wal, mounted = s.onHost(wal); !mounted {
			out.WALUnmounted = wal
			return
		}
	}
	if node.Resolve(wal) != node.Resolve(m.WAL()) {
		out.UnexpectedDir = wal
	}
}

// startsEtcdDirectly reports whether etcd is started without a script that could add settings.
func (s Start) startsEtcdDirectly() bool {
	return s.wrapper == "" && len(s.argv) > 0 && cmdline.IsEtcd(s.argv[0])
}

func truthy(value string) bool {
	on, err := strconv.ParseBool(value)
	return on && err == nil
}

func isForceFlag(word string) bool {
	name, value, has := cmdline.Flag(word)
	return name == cmdline.ForceNewCluster && (!has || truthy(value))
}

// scriptForces reports whether a start script sets --force-new-cluster.
func (s Start) scriptForces() bool {
	setsForce := regexp.MustCompile(`(^|[\s"'])(--?force-new-cluster(=["']?(?i:true|t|1))?|ETCD_FORCE_NEW_CLUSTER=["']?(?i:true|t|1))($|[\s"';)\\])`)
	return setsForce.MatchString(s.shellText())
}
