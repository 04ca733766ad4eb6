package redact

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// withheld replaces the value of a secret environment variable in a configuration.
const withheld = "«cut out: see salvor.yaml»"

// Config returns a configuration without the secrets in its members' environments, for facts and plans.
func Config(cfg cluster.Config) cluster.Config {
	return mapEnv(cfg, func(_ cluster.Member, entry string) string {
		name, _, _ := strings.Cut(entry, "=")
		isTokenSetting := strings.HasPrefix(name, "ETCD_AUTH_TOKEN") // the type and lifetime of tokens, and paths of keys
		if isTokenSetting || redactWord(entry) == entry {
			return entry
		}
		return name + "=" + withheld
	})
}

// Restore undoes Config, as far as from has the same variables for members of the same names.
func Restore(cfg, from cluster.Config) cluster.Config {
	return mapEnv(cfg, func(m cluster.Member, entry string) string {
		prefix, isWithheld := strings.CutSuffix(entry, withheld)
		own, _ := from.Member(m.Name)
		if !isWithheld || own.Run.Process == nil || own.Host != m.Host || own.DataDir != m.DataDir {
			return entry
		}
		for _, e := range slices.Backward(own.Run.Process.Env) { // the last one counts
			if strings.HasPrefix(e, prefix) {
				return e
			}
		}
		return entry
	})
}

// Withheld returns the names of a member's variables whose values Config has removed.
func Withheld(m cluster.Member) (names []string) {
	if m.Run.Process == nil {
		return nil
	}
	for _, entry := range m.Run.Process.Env {
		if name, ok := strings.CutSuffix(entry, "="+withheld); ok {
			names = append(names, name)
		}
	}
	return names
}

// mapEnv returns a copy of cfg in which change has replaced each entry of each member's environment.
func mapEnv(cfg cluster.Config, change func(m cluster.Member, entry string) string) cluster.Config {
	cfg.Members = slices.Clone(cfg.Members)
	for i, m := range cfg.Members {
		if m.Run.Process == nil {
			continue
		}
		p := *m.Run.Process
		p.Env = slices.Clone(p.Env)
		for j, entry := range p.Env {
			p.Env[j] = change(m, entry)
		}
		cfg.Members[i].Run.Process = &p
	}
	return cfg
}
