// Package cmdline reads and writes command lines as systemd's units, POSIX
// shells and environment files have them. It touches no file and runs nothing.
package cmdline
