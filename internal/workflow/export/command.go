package export

import (
	"path"
	"path/filepath"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cmdline"
)

// appliedLast returns the patterns of the manifests that must follow all others, in order. Pods are rejected
// until their service accounts exist. Quotas, webhooks, policies and APIServices could block other objects.
func appliedLast() []string {
	return []string{namespaced + "/*/pods/*", namespaced + "/*/resourcequotas/*", clusterWide + "/*registration.k8s.io/*"}
}

// applyStep returns the pattern of appliedLast that a manifest matches, or else its part.
func applyStep(file string) string {
	file = filepath.ToSlash(file)
	for _, pattern := range appliedLast() {
		if matches, _ := path.Match(pattern, file); matches {
			return pattern
		}
	}
	part, _, _ := strings.Cut(file, "/")
	return part
}

// These pieces of a shell command join files into one manifest, and apply it.
const (
	joinFiles  = `awk 'FNR==1{print "---"}1' `
	applyInput = " | kubectl apply --server-side -f -"
)

// ApplyCommand returns a shell command that applies the export to an empty cluster. It stops at the first
// step that fails, so that no webhook blocks another attempt.
func (r Result) ApplyCommand() string {
	steps := []string{"cd " + cmdline.QuotePath(r.Dir)}
	for _, part := range r.Parts {
		if r.steps[part] { // kubectl fails if it gets no manifests
			steps = append(steps, r.applyPart(part))
		}
		switch {
		case part == definitions:
			steps = append(steps, "kubectl wait --for=condition=Established -f "+part)
		case part == namespaced && r.Sealed > 0:
			steps = append(steps, `find namespaces -name '*.age' -exec echo --- \; -exec age -d -i "$KEY" {} \;`+applyInput)
		}
	}
	for _, pattern := range appliedLast() {
		if r.steps[pattern] {
			steps = append(steps, joinFiles+pattern+applyInput)
		}
	}
	return strings.Join(steps, " && ")
}

// applyPart returns the command that applies a part, except for the manifests of appliedLast.
func (r Result) applyPart(part string) string {
	var except []string
	for _, pattern := range appliedLast() {
		if r.steps[pattern] && strings.HasPrefix(pattern, part) {
			except = append(except, "! -path '"+pattern+"'")
		}
	}
	if len(except) == 0 {
		return "kubectl apply --server-side -R -f " + part
	}
	return "find " + part + " -name '*.yaml' " + strings.Join(except, " ") + " -exec " + joinFiles + "{} +" + applyInput
}
