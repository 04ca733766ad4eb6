package backup

import (
	"cmp"
	"fmt"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/dir"
	"github.com/salvor-project/salvor/internal/vault/media"
	"github.com/salvor-project/salvor/internal/vault/remote"
	"github.com/salvor-project/salvor/internal/vault/target"
)

func newTarget(cfg cluster.Config, t cluster.VaultTarget) (target.Target, error) {
	props := target.Properties{Media: t.Media, Offsite: t.Offsite, Offline: t.Offline}
	switch {
	case t.Dir != "":
		props.Media = cmp.Or(props.Media, "disk")
		if hosts, isRemote := hostsOf(cfg, t); isRemote {
			return remote.New(t.Name, t.Dir, hosts, props), nil
		}
		return dir.New(t.Name, t.Dir, props)
	case t.Removable != "":
		props.Media = cmp.Or(props.Media, "removable")
		return media.New(t.Name, t.Removable, props)
	}
	if kind, ok := targetKinds()[t.Storage().Kind]; ok {
		props.Media = cmp.Or(props.Media, kind.Media)
		return kind.Open(t, props)
	}
	return nil, i18n.Errorf("target %s: one of dir, s3, sftp or removable must be set", t.Name)
}

// CheckTargetForAgents refuses a target whose credential files are not enough for the agents, or must
// not be copied to the hosts.
func CheckTargetForAgents(t cluster.VaultTarget, hosts []cluster.Host) error {
	if check := targetKinds()[t.Storage().Kind].CheckForAgents; check != nil {
		return check(t, hosts)
	}
	return nil
}

// ParseTarget parses a target given on the command line, for hosts without a salvor.yaml:
//
//	/mnt/backup                                  a directory
//	host://HOST[,HOST…]/PATH                     a directory on hosts of the cluster
//	s3://BUCKET[/PREFIX][?endpoint=URL&region=…&pathStyle=true&credentials=FILE&profile=…]
//	sftp://[USER@]HOST[:PORT]/PATH[?identity=FILE&knownHosts=FILE]
//
// Each form may be prefixed with NAME=. Otherwise n numbers the target. Passwords are rejected.
func ParseTarget(text string, n int) (cluster.VaultTarget, error) {
	t := cluster.VaultTarget{Name: fmt.Sprintf("target%d", n)}
	if name, rest, ok := strings.Cut(text, "="); ok && !strings.ContainsAny(name, "/:?") {
		t.Name, text = name, rest
	}
	fail := func(why i18n.Text) (cluster.VaultTarget, error) {
		return t, i18n.Errorf("target %q: %s", withoutPassword(text), why)
	}
	if !strings.Contains(text, "://") {
		path, err := filepath.Abs(text)
		t.Dir = path
		return t, err
	}
	if rest, ok := strings.CutPrefix(text, "host://"); ok {
		if t.Hosts, t.Dir, ok = parseHostDirectory(rest); !ok {
			return fail(i18n.Textf("expected host://HOST[,HOST…]/PATH"))
		}
		return t, nil
	}
	u, err := url.Parse(text)
	if err != nil {
		return fail(i18n.Textf("invalid URL"))
	}
	if _, has := u.User.Password(); has {
		return fail(i18n.Textf("do not put a password on the command line, where other users can read it"))
	}
	kind, ok := targetKinds()[u.Scheme]
	if !ok {
		return fail(i18n.Textf("expected a path, an s3:// URL or an sftp:// URL"))
	}
	if err := kind.Parse(u, &t); err != nil {
		return fail(i18n.ErrorText(err))
	}
	for option := range u.Query() {
		if !slices.Contains(kind.Options, option) {
			return t, i18n.Errorf("target %s: unknown option %q; valid options are %s", t.Name, option, strings.Join(kind.Options, ", "))
		}
	}
	return t, nil
}

// withoutPassword hides the password in a URL. The URL need not be valid, because a secret key often
// contains a slash.
func withoutPassword(text string) string {
	return regexp.MustCompile(`(?is)(://.*?(?::|%3A)).*(@|%40)`).ReplaceAllString(text, "${1}xxxxx${2}")
}

// parseHostDirectory parses HOST[,HOST…]/PATH.
func parseHostDirectory(text string) (hosts []string, path string, ok bool) {
	list, path, _ := strings.Cut(text, "/")
	hosts = strings.Split(list, ",")
	for i, h := range hosts {
		_, afterColon, _ := strings.Cut(h, ":")
		if hasPassword := strings.Contains(afterColon, "@"); h == "" || hasPassword || slices.Contains(hosts[:i], h) {
			return nil, "", false
		}
	}
	return hosts, filepath.Clean("/" + path), path != ""
}
