package execute

import (
	"context"
	"os"
	"path/filepath"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/host/distro"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/startup"
	"github.com/salvor-project/salvor/internal/repair/setup"
)

// checkStart refuses an action that can start a member of this host with settings that would harm the data.
// The files may have changed since the plan was checked.
func (env Env) checkStart(ctx context.Context, a action.Action) error {
	if _, editsSettings := a.(action.EditFiles); editsSettings {
		return nil // it calls checkStartWith once it knows the new files
	}
	for _, m := range env.Config.Members {
		if m.Host != env.Host || !action.CanStart(a, m, isDisabled(m)) {
			continue
		}
		predict := distro.NextStart
		if reloads := a.Traits().MayStart == action.AllMembers && a.Kind() != action.KindWake; reloads && m.Run.Systemd != "" && !m.Embedded() {
			predict = startup.NextAfterReload
		}
		next, _ := predict(ctx, m) // settings that cannot be read are reported by the start itself
		if linksTo(next.UnexpectedDir, m.DataDir) {
			next.UnexpectedDir = ""
		}
		if err := env.Config.CheckStart(m.Name, action.SettingsFor(a, next)); err != nil {
			return i18n.Errorf("this step can start etcd, but %w", err)
		}
	}
	return nil
}

// checkStartWith is checkStart for writing files. A kubelet acts on a manifest at once, and one in a crash
// loop starts as soon as its files allow it.
func (env Env) checkStartWith(ctx context.Context, files []setup.Item) error {
	for _, m := range env.Config.Members {
		if m.Host != env.Host {
			continue
		}
		var err error
		switch {
		case m.Run.StaticPod != "":
			err = setup.Host{Config: env.Config, Name: env.Host}.CheckPodStart(m, files)
		case !slices.ContainsFunc(files, startFileOf(ctx, m)) && !isDisabled(m): // a unit's new files are checked before its restart
			next, _ := distro.NextStart(ctx, m)
			err = env.Config.CheckStart(m.Name, next)
		}
		if err != nil {
			return i18n.Errorf("this step can start etcd, but %w", err)
		}
	}
	return nil
}

// inWritingOrder sorts files so that etcd's own settings are safe before any other file lets it start.
// Otherwise the last comes first, because a program's definition is listed before the files that it needs.
func (env Env) inWritingOrder(ctx context.Context, files []setup.Item) []setup.Item {
	rest := slices.Clone(files)
	slices.Reverse(rest)
	var first []setup.Item
	for _, m := range env.Config.Members {
		if m.Host != env.Host {
			continue
		}
		if next, _ := distro.NextStart(ctx, m); env.Config.CheckStart(m.Name, next) != nil {
			isStartFile := startFileOf(ctx, m)
			first = append(first, slices.DeleteFunc(slices.Clone(rest), func(f setup.Item) bool { return !isStartFile(f) })...)
			rest = slices.DeleteFunc(rest, isStartFile)
		}
	}
	return append(first, rest...)
}

// startFileOf returns a test for the files that define a member's start.
func startFileOf(ctx context.Context, m cluster.Member) func(setup.Item) bool {
	if m.Run.StaticPod != "" { // any file beside the manifest can define the same pod
		return func(f setup.Item) bool { return filepath.Dir(f.Name) == filepath.Dir(m.Run.StaticPod) }
	}
	s, _ := startup.Read(ctx, m) // an unreadable unit has no known files
	return func(f setup.Item) bool {
		return slices.ContainsFunc(s.Files(), func(name string) bool { return node.Resolve(name) == node.Resolve(f.Name) })
	}
}

// linksTo reports whether link is a symbolic link to dir, even while a plan has moved dir aside.
func linksTo(link, dir string) bool {
	target, err := os.Readlink(link)
	return err == nil && node.Resolve(setup.Item{Name: link, Link: target}.Target()) == node.Resolve(dir)
}

// isDisabled reports whether nothing but a StartMember can start a member.
func isDisabled(m cluster.Member) bool {
	if m.Run.StaticPod == "" {
		return node.MemberDisabled(m)
	}
	enabled, err := exists(m.Run.StaticPod)
	return err == nil && !enabled && len(startup.Copies(m)) == 0
}
