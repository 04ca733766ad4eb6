package discover

import (
	"regexp"
	"slices"
	"strings"
)

// isSecret reports whether an environment variable or a flag may contain a secret. etcd's only
// secrets are for the discovery service, which is used only to bootstrap a cluster.
func isSecret(name, value string) bool {
	name = strings.ToUpper(strings.ReplaceAll(name, "-", "_"))
	for _, mark := range []string{"PASSWORD", "PASSWD", "PASSPHRASE", "SECRET", "CREDENTIAL", "DISCOVERY_USER", "DISCOVERY_TOKEN", "API_KEY"} {
		if strings.Contains(name, mark) {
			return true
		}
	}
	return regexp.MustCompile(`://[^/@,]*:[^/@,]*@`).MatchString(value)
}

// neededEnv keeps etcd's own variables and a few for the Go runtime, certificates and the time
// zone. Nothing else is written to the configuration. dropped names the secret or dangerous variables
// that were dropped.
func neededEnv(env []string) (kept, dropped []string) {
	for _, e := range env {
		name, value, ok := strings.Cut(e, "=")
		switch {
		case !ok || value == "":
		case !strings.HasPrefix(name, "ETCD_") && !slices.Contains([]string{"GOGC", "GOMEMLIMIT", "GOMAXPROCS", "GODEBUG", "SSL_CERT_FILE", "SSL_CERT_DIR", "TZ"}, name):
		case isSecret(name, value), name == "ETCD_FORCE_NEW_CLUSTER":
			dropped = append(dropped, name)
		default:
			kept = append(kept, e)
		}
	}
	slices.Sort(kept)
	return kept, dropped
}

// safeCommand removes secret flags with their values, and --force-new-cluster.
func safeCommand(argv []string) (kept, dropped []string) {
	for i := 0; i < len(argv); i++ {
		a := argv[i]
		name, value, has := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(a, "-"), "-"), "=")
		isFlag := i > 0 && strings.HasPrefix(a, "-")
		valueIsNext := isFlag && !has && i+1 < len(argv) && !strings.HasPrefix(argv[i+1], "-")
		if valueIsNext {
			value = argv[i+1]
		}
		switch {
		case isFlag && name == "force-new-cluster":
			dropped = append(dropped, "--"+name)
		case isFlag && isSecret(name, value):
			dropped = append(dropped, "--"+name)
			if valueIsNext {
				i++
			}
		default:
			kept = append(kept, a)
		}
	}
	return kept, dropped
}
