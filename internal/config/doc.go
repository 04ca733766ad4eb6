// Package config loads, validates and saves salvor.yaml, and discovers a host's etcd members in
// order to generate it. It writes nothing but configuration files.
package config
