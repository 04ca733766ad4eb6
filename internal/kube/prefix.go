package kube

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"strings"
)

// Prefix is an API server's --etcd-prefix, with a trailing slash. The zero value means Root.
type Prefix string

// IsDefault reports whether p is Root.
func (p Prefix) IsDefault() bool { return p == "" || p == Root }

// Stored returns the key under which etcd has a key below Root. Other keys are unchanged.
func (p Prefix) Stored(key string) string {
	if rest, ok := strings.CutPrefix(key, Root); ok && !p.IsDefault() {
		return string(p) + rest
	}
	return key
}

// Standard is the reverse of Stored.
func (p Prefix) Standard(key string) string {
	if rest, ok := strings.CutPrefix(key, string(p)); ok && !p.IsDefault() {
		return Root + rest
	}
	return key
}

// Flag returns p as the value of --etcd-prefix.
func (p Prefix) Flag() string {
	return cmp.Or(strings.TrimSuffix(string(cmp.Or(p, Root)), "/"), "/")
}

// PrefixFinder works out an API server's prefix from etcd's keys. Its zero value is ready to use.
type PrefixFinder struct {
	// votes counts the keys of well-known resources by their prefix.
	votes     map[Prefix]int
	isDefault bool
}

// Add looks at a key. It returns false once further keys cannot change the result.
func (f *PrefixFinder) Add(key []byte) bool {
	if f.isDefault = f.isDefault || bytes.HasPrefix(key, []byte(Root+"namespaces/")); f.isDefault {
		return false
	}
	if prefix, ok := prefixOf(key); ok {
		if f.votes == nil {
			f.votes = map[Prefix]int{}
		}
		f.votes[prefix]++
	}
	return true
}

// IsObjectKey reports whether a key is below Root, or is that of a well-known resource under another prefix.
func IsObjectKey(key []byte) bool {
	if bytes.HasPrefix(key, []byte(Root)) {
		return true
	}
	_, ok := prefixOf(key)
	return ok
}

// prefixOf returns the prefix of a key that ends like that of a well-known resource.
func prefixOf(key []byte) (Prefix, bool) {
	parts := strings.Split(string(key), "/")
	last := len(parts) - 1
	switch {
	case last >= 3 && slices.Contains([]string{"configmaps", "secrets", "serviceaccounts", "pods", "deployments", "events"}, parts[last-2]):
		parts = parts[:last-2]
	case last >= 2 && (parts[last-1] == "namespaces" || parts[last-1] == "minions"):
		parts = parts[:last-1]
	default:
		return "", false
	}
	return Prefix(strings.Join(parts, "/") + "/"), parts[0] == ""
}

// Prefix returns Root if it has a namespace, and otherwise the prefix with the most objects.
func (f *PrefixFinder) Prefix() Prefix {
	if f.isDefault || len(f.votes) == 0 {
		return Root
	}
	return slices.MinFunc(slices.Collect(maps.Keys(f.votes)), func(a, b Prefix) int {
		return cmp.Or(cmp.Compare(f.votes[b], f.votes[a]), cmp.Compare(len(a), len(b)), cmp.Compare(a, b))
	})
}
