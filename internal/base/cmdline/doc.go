// Package cmdline parses and quotes command lines in the syntax of systemd units, POSIX shells and
// environment files. It does no I/O and runs nothing.
package cmdline
