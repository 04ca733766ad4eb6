package readdress

import (
	"regexp"
	"slices"

	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/host/distro"
)

// awaitsReissue reports whether the certificate that the node issues itself lacks a new address.
// This also shows the move of a node whose settings have no address.
func (h Host) awaitsReissue(own distro.Addresses) bool {
	if own.Certificate == "" {
		return false
	}
	found, err := pki.Read(h.underRoot(own.Certificate), "server")
	if err != nil {
		return false // the next start issues it anyway
	}
	for _, m := range h.Config.Moves {
		wanted := slices.Contains(own.Names, m.From) || slices.Contains(own.Names, m.To)
		if wanted && !slices.Contains(slices.Concat(found[0].IPs, found[0].DNSNames), m.To) {
			return true
		}
	}
	return false
}

// replaceNames replaces the certificate's DNS names in a file of settings, except in a path or as the
// node's name. Moves.Replace changes a DNS name only in a URL.
func (h Host) replaceNames(text string, names []string) string {
	return regexp.MustCompile(`(?i)([\w-]*node[-_]name\W+)?[\w./-]+`).ReplaceAllStringFunc(text, func(word string) string {
		if slices.Contains(names, word) {
			return h.Config.Moves.Host(word)
		}
		return word
	})
}
