// Package k3s reads the settings and locates the files of a k3s server or agent. It reads only files,
// because a running k3s overwrites its command line, and so it also works on a copy of a host's
// files: root is the directory that holds them, or "" for the host itself. The paths that it returns
// never include root.
package k3s
