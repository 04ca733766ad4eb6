package operate

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/startup"
	"github.com/salvor-project/salvor/internal/host/staticpod"
)

// RemoveForce takes --force-new-cluster out of the files from which the member is
// started, and gives those that were changed. What was there before is kept for the
// case. A member that runs does not notice, unless it is a static pod whose
// manifest lies in the kubelet's folder: that is started anew.
func RemoveForce(ctx context.Context, m cluster.Member, of string) ([]string, error) {
	s, err := startup.Read(ctx, m)
	if err != nil {
		return nil, err
	}
	changed, err := removeForce(s, m, of)
	if err != nil {
		return changed, err
	}
	if m.Run.Systemd != "" {
		if err := systemctl(ctx, "daemon-reload"); err != nil {
			return changed, err
		}
	}
	if now, err := startup.Next(ctx, m); err != nil || len(now.Forced) > 0 {
		return changed, errors.Join(err, i18n.Errorf("--%s is still in %s: take it out by hand", cmdline.ForceNewCluster, strings.Join(now.Forced, ", ")))
	}
	return changed, nil
}

func removeForce(s startup.Start, m cluster.Member, of string) ([]string, error) {
	was, err := s.Next(m)
	if err != nil {
		return nil, err
	}
	var changed []string
	for _, f := range was.Forced {
		var is bool
		if m.Run.StaticPod != "" {
			is, err = removeForceOfPod(m.Run.StaticPod, f, of)
		} else {
			is, err = change(f, of, startup.WithoutForce)
		}
		if err != nil {
			return nil, i18n.Errorf("take --%s out of what starts %s: %w", cmdline.ForceNewCluster, m.Name, err)
		}
		if is {
			changed = append(changed, f)
		}
	}
	return changed, nil
}

// removeForceOfPod changes a file that says it of a static pod: the manifest, another file
// that defines the same pod and leaves the kubelet's folder for that, since which of the two
// would be started is chance, or etcd's configuration file.
func removeForceOfPod(manifest, file, of string) (bool, error) {
	m, err := node.FindManifest(manifest)
	if err != nil {
		return false, err
	}
	b, err := staticpod.ReadFile(m.Path())
	if err != nil {
		return false, err
	}
	if file != m.Path() {
		pod, _ := staticpod.Identify(b)
		doubles, err := m.Doubles(pod)
		if _, is := doubles[filepath.Base(file)]; is && filepath.Dir(file) == m.Dir {
			return true, keep(m, filepath.Base(file))
		}
		if err != nil {
			return false, err
		}
		return change(file, of, startup.WithoutForce)
	}
	next, same, err := staticpod.WithFlags(b, func(flag string) bool { return flag == cmdline.ForceNewCluster }, nil)
	if err != nil || same {
		return false, err
	}
	if err := keepFor(m, of); err != nil {
		return false, err
	}
	return true, replaceManifest(m, next)
}

// ReturnFiles puts the files back that RemoveForce has changed for a case.
func ReturnFiles(ctx context.Context, m cluster.Member, of string) ([]string, error) {
	s, err := startup.Read(ctx, m)
	if err != nil {
		return nil, err
	}
	files := s.Files()
	if m.Run.StaticPod != "" {
		files = slices.Delete(files, 0, 1) // a manifest returns when its member is started
	}
	var changed []string
	for _, f := range files {
		was, err := os.ReadFile(keptName(f, of))
		if errors.Is(err, os.ErrNotExist) {
			continue
		}
		if err != nil {
			return changed, err
		}
		is, err := change(f, of, func(string) string { return string(was) })
		if err != nil {
			return changed, i18n.Errorf("put %s back: %w", f, err)
		}
		if is {
			changed = append(changed, f)
		}
	}
	if m.Run.Systemd != "" {
		return changed, systemctl(ctx, "daemon-reload")
	}
	return changed, nil
}
