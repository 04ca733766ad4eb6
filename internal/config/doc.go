// Package config loads, validates and saves salvor.yaml. It writes nothing but configuration files.
package config
