// Package startup reads the settings that an etcd member is started with, wherever they are defined:
// a systemd unit with its drop-ins and environment files, a static pod manifest, a shell script, or
// etcd's configuration file. It predicts what the next start would do, and computes the settings
// that make the member join another cluster. It never starts a process or writes a file.
package startup
