package setup

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/base/redact"
	"github.com/salvor-project/salvor/internal/kube/objectdiff"
)

// Changes lists how the programs' files and settings differ from the record, newest first.
func (h Host) Changes(ctx context.Context, r Record, programs []cluster.Program) (all []cluster.SetupChange) {
	for _, p := range programs {
		for _, v := range h.Changed(ctx, r, p) {
			if !slices.ContainsFunc(all, func(c cluster.SetupChange) bool { return c.Name == v.Now.Name }) {
				all = append(all, v.Change())
			}
		}
	}
	slices.SortStableFunc(all, func(a, b cluster.SetupChange) int { return b.At.Compare(a.At) })
	return all
}

// Change describes what has happened since the good version.
func (v Versions) Change() cluster.SetupChange {
	c := Diff(v.Good, v.Now)
	if !v.Now.Absent {
		c.At = v.Now.Changed
	}
	return c
}

// Diff describes the difference between two versions, without secrets.
func Diff(from, to Item) cluster.SetupChange {
	c := cluster.SetupChange{Name: to.Name, Kind: cluster.SetupChanged}
	switch {
	case to.Absent:
		c.Kind = cluster.SetupDeleted
		return c
	case from.Absent:
		c.Kind = cluster.SetupCreated
	case from.permissions() != to.permissions():
		c.Lines = []cluster.DiffLine{{Op: "-", Text: from.permissions()}, {Op: "+", Text: to.permissions()}}
	}
	secret := isSecret(from) || isSecret(to)
	lines := diffEntries(publicEntries(from, secret, Entries), publicEntries(to, secret, Entries))
	if len(lines) == 0 { // only the spaces between flags may differ
		lines = diffEntries(publicEntries(from, secret, wholeLines), publicEntries(to, secret, wholeLines))
	}
	c.Lines = append(c.Lines, lines...)
	return c
}

func diffEntries(from, to []Entry) (lines []cluster.DiffLine) {
	next := 0 // the index in to
	for _, l := range Align(from, to) {
		number := 1
		if len(to) > 0 {
			number = to[min(next, len(to)-1)].Line + max(0, next+1-len(to))
		}
		if l.Kind == objectdiff.Deleted {
			lines = append(lines, cluster.DiffLine{Op: "-", Number: number, Text: l.Text})
			continue
		}
		if l.Kind == objectdiff.Created {
			lines = append(lines, cluster.DiffLine{Op: "+", Number: number, Text: l.Text})
		}
		next++
	}
	return lines
}

// Align is objectdiff.Align for the texts of two lists.
func Align(from, to []Entry) []objectdiff.Line {
	texts := func(entries []Entry) (all []string) {
		for _, e := range entries {
			all = append(all, e.Text)
		}
		return all
	}
	return objectdiff.Align(texts(from), texts(to))
}

func wholeLines(text string) (all []Entry) {
	for line := range strings.Lines(text) {
		all = append(all, Entry{Text: strings.TrimRight(line, "\r\n"), Line: len(all) + 1})
	}
	return all
}

var (
	// configurationName matches the files whose lines may be shown. Any other file may be a bare key or token.
	configurationName = regexp.MustCompile(`\.(ya?ml|json|manifest|toml|conf|conflist|cfg|env|service|kubeconfig)$|^/etc/(hosts$|fstab$|default/|sysconfig/)`)
	// secretValue matches the values that package redact cannot recognize in a file that may be malformed.
	secretValue = regexp.MustCompile(`(?i)(\b(?:value|secret|[\w-]+-data)"?:|auth_pass|\bauth |password ).+`)
	// bareKey matches a line of base64, such as the rest of a value that an editor has wrapped.
	bareKey = regexp.MustCompile(`^\s*[A-Za-z0-9+/=]{20,}$`)
)

func isSecret(i Item) bool {
	holdsKeys := bytes.Contains(i.Data, []byte("PRIVATE KEY")) || bytes.Contains(i.Data, []byte("EncryptionConfig"))
	return i.IsFile() && (holdsKeys || !configurationName.MatchString(i.Name))
}

// publicEntries returns what may be shown of a version.
func publicEntries(i Item, secret bool, split func(string) []Entry) []Entry {
	switch {
	case i.Link != "":
		return []Entry{{Text: "→ " + i.Link, Line: 1}}
	case secret:
		return wholeLines(describe(i.Data))
	case i.IsEnvironment():
		variables := wholeLines(string(i.Data))
		for n, v := range variables {
			variables[n].Text = PublicVariable(v.Text)
		}
		return variables
	}
	var text strings.Builder
	for line := range strings.Lines(string(redact.Secrets(i.Data))) {
		line = secretValue.ReplaceAllString(strings.TrimRight(line, "\r\n"), "$1 …")
		text.WriteString(strings.ToValidUTF8(bareKey.ReplaceAllString(line, "…"), "?") + "\n")
	}
	return split(text.String() + describe(i.embedded("certificate-authority")) + describe(i.embedded("client-certificate")))
}

// describe returns a line for each certificate in PEM data, or else for its key. All of that is public.
func describe(data []byte) (lines string) {
	const keyIDLength = 8
	certificates, _ := pki.ParsePEM(data) // most files have none
	for _, c := range certificates {
		names := slices.Clone(c.DNSNames)
		for _, ip := range c.IPAddresses {
			names = append(names, ip.String())
		}
		id := sha256.Sum256(c.RawSubjectPublicKeyInfo)
		lines += fmt.Sprintf("subject=%q names=%q issuer=%q expires=%s key=%s\n", c.Subject, strings.Join(names, ","), c.Issuer,
			c.NotAfter.UTC().Format(time.RFC3339), hex.EncodeToString(id[:])[:keyIDLength])
	}
	if digest, err := pki.PublicDigest(data); err == nil && lines == "" {
		return "key=" + digest[:keyIDLength] + "\n"
	}
	return lines
}
