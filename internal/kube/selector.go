package kube

import (
	"k8s.io/apimachinery/pkg/labels"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Selector parses a label selector in kubectl's syntax ("app=web,tier!=db") and returns a function
// that matches labels.
func Selector(s string) (func(map[string]string) bool, error) {
	selector, err := labels.Parse(s)
	if err != nil {
		return nil, i18n.Errorf("parse selector %q: %w", s, err)
	}
	return func(set map[string]string) bool { return selector.Matches(labels.Set(set)) }, nil
}
