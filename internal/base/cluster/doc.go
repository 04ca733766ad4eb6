// Package cluster defines Salvor's core data types: the configuration of a control plane and the
// facts observed about it. It does no I/O, and imports no Salvor package except i18n.
package cluster
