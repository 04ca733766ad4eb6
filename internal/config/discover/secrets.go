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
// zone. Nothing else is written to the configuration. left names the secret or dangerous variables
// that were dropped.
func neededEnv(env []string) (kept, left []string) {
	for _, e := range env {
		name, value, ok := strings.Cut(e, "=")
		switch {
		case !ok || value == "":
		case !strings.HasPrefix(name, "ETCD_") && !slices.Contains([]string{"GOGC", "GOMEMLIMIT", "GOMAXPROCS", "GODEBUG", "SSL_CERT_FILE", "SSL_CERT_DIR", "TZ"}, name):
		case isSecret(name, value), name == "ETCD_FORCE_NEW_CLUSTER":
			left = append(left, name)
		default:
			kept = append(kept, e)
		}
	}
	slices.Sort(kept)
	return kept, left
}

// safeCommand removes secret flags with their values, and --force-new-cluster.
func safeCommand(argv []string) (kept, left []string) {
	for i := 0; i < len(argv); i++ {
		a := argv[i]
		name, value, has := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(a, "-"), "-"), "=")
		flag := i > 0 && strings.HasPrefix(a, "-")
		separate := flag && !has && i+1 < len(argv) && !strings.HasPrefix(argv[i+1], "-")
		if separate {
			value = argv[i+1]
		}
		switch {
		case flag && name == "force-new-cluster":
			left = append(left, "--"+name)
		case flag && isSecret(name, value):
			left = append(left, "--"+name)
			if separate {
				i++
			}
		default:
			kept = append(kept, a)
		}
	}
	return kept, left
}
